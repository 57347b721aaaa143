//! The environment of a submission: what builds need, and nothing else.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::sandbox::cache;

/// Returns all variables for a cell with these folders.
pub(super) fn of_cell(home: &Path, temporary: &Path) -> Vec<(OsString, OsString)> {
    let mut variables: Vec<(&str, OsString)> =
        SETTINGS.split(' ').filter_map(|name| Some((name, setting(name)?.into()))).collect();
    variables.extend(places().map(|(name, path)| (name, path.into())));
    variables.extend(env::var_os("PATH").map(|path| ("PATH", path)));
    let downloads = go_downloads().map(|folder| format!("file://{},", folder.display()));
    let proxy = setting("GOPROXY").unwrap_or_else(|| "https://proxy.golang.org,direct".to_owned());
    variables.extend([
        ("HOME", home.into()),
        ("TMPDIR", temporary.into()),
        ("GOCACHE", home.join(".cache").join(cache::GO).into()),
        ("GOPROXY", (downloads.unwrap_or_default() + &proxy).into()),
        // Otherwise Go protects its downloads, and the cell could not be removed.
        ("GOFLAGS", "-modcacherw".into()),
    ]);
    variables.into_iter().map(|(name, value)| (name.into(), value)).collect()
}

/// Returns the places of tools and certificates that the variables name. A submission can read them.
pub(super) fn paths() -> impl Iterator<Item = PathBuf> {
    // The folder of a user's packages also has private data.
    let readable = |(name, path): (&str, PathBuf)| {
        if name == "PYTHONUSERBASE" { path.join("lib") } else { path }
    };
    places().map(readable).chain(go_downloads())
}

fn places() -> impl Iterator<Item = (&'static str, PathBuf)> {
    let named = PLACES.split(' ').filter_map(|name| Some((name, path_in(name)?)));
    // These tools would look in the home of the cell.
    let usual =
        [("PYENV_ROOT", ".pyenv"), ("PYTHONUSERBASE", ".local"), ("RUSTUP_HOME", ".rustup")];
    let usual =
        usual.into_iter().filter_map(|(name, folder)| Some((name, path_or_home(name, folder)?)));
    named.chain(usual)
}

/// Returns the modules that Go has downloaded for the teacher. They can serve as a proxy.
fn go_downloads() -> Option<PathBuf> {
    let modules =
        path_in("GOMODCACHE").or_else(|| Some(path_or_home("GOPATH", "go")?.join("pkg/mod")));
    modules.map(|folder| folder.join("cache/download")).filter(|folder| folder.is_dir())
}

fn path_in(variable: &str) -> Option<PathBuf> {
    env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute())
}

fn path_or_home(variable: &str, in_home: &str) -> Option<PathBuf> {
    path_in(variable).or_else(|| Some(env::home_dir()?.join(in_home)).filter(|path| path.is_dir()))
}

/// Returns the value of a variable, unless it is an address with a user or a password.
fn setting(variable: &str) -> Option<String> {
    env::var(variable).ok().filter(|value| !(value.contains('@') && value.contains(':')))
}

const SETTINGS: &str = "LANG LC_ALL LC_CTYPE TZ GOSUMDB GOTOOLCHAIN PIP_INDEX_URL PYENV_VERSION \
                        http_proxy https_proxy HTTP_PROXY HTTPS_PROXY";

const PLACES: &str = "EPAXOS_GO_PACKAGES EPAXOS_PROTO GOROOT JAVA_HOME PIP_CERT REQUESTS_CA_BUNDLE \
                      SSL_CERT_DIR SSL_CERT_FILE";
