//! What every submission can read: the system, and the programs on the teacher's `PATH` with their libraries.

use std::collections::BTreeSet;
use std::env;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use walkdir::WalkDir;

use crate::sandbox::variables;
use epaxos_files::list_folder;

/// Returns the files and folders, each by a path without links.
pub(super) fn installed() -> Vec<PathBuf> {
    let search_path = env::var_os("PATH").unwrap_or_default();
    let programs = env::split_paths(&search_path).filter(|folder| folder.is_absolute());
    let mut paths: Vec<_> = SYSTEM.split(' ').map(PathBuf::from).collect();
    paths.extend(public_part(Path::new("/etc")));
    paths.extend(programs.flat_map(|folder| with_libraries(&folder)));
    paths.extend(variables::paths().chain(env::current_exe()));
    let paths: BTreeSet<_> = paths.iter().filter_map(|path| path.canonicalize().ok()).collect();
    paths.into_iter().collect()
}

/// Returns the same paths without the private ones. A folder that contains one gives way to its other entries.
pub(super) fn without(paths: Vec<PathBuf>, private: &[PathBuf]) -> Vec<PathBuf> {
    let mut open = paths;
    let mut allowed = Vec::new();
    while let Some(path) = open.pop() {
        if !private.iter().any(|own| own.starts_with(&path)) {
            allowed.push(path);
        } else if !private.contains(&path) {
            open.extend(entries(&path));
        }
    }
    allowed.sort();
    allowed.dedup_by(|later, first| later.starts_with(first));
    allowed
}

/// Returns the parts of a folder that any user may read. A teacher who is root owns the others too.
fn public_part(path: &Path) -> Vec<PathBuf> {
    let is_public = |path: &Path| path.symlink_metadata().is_ok_and(|own| own.mode() & 0o004 != 0);
    if WalkDir::new(path).into_iter().all(|entry| entry.is_ok_and(|own| is_public(own.path()))) {
        return vec![path.to_owned()];
    }
    if !is_public(path) {
        return Vec::new();
    }
    entries(path).flat_map(|entry| public_part(&entry)).collect()
}

/// A link would grant its target, wherever that is.
fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    list_folder(folder).unwrap_or_default().into_iter().filter(|entry| !entry.is_symlink())
}

/// Returns a folder of programs, and what these need. The folder above may be a home, so only known parts of it count.
fn with_libraries(programs: &Path) -> Vec<PathBuf> {
    // The Python of a virtual environment is a link, for example.
    let targets = TOOLS.iter().filter_map(|tool| programs.join(tool).canonicalize().ok());
    let folders = targets.filter_map(|target| Some(target.parent()?.to_owned()));
    let mut paths = Vec::new();
    for folder in folders.chain([programs.to_owned()]) {
        if let Some(prefix) = folder.parent().filter(|_| folder.ends_with("bin")) {
            paths.extend(LIBRARIES.iter().map(|name| prefix.join(name)));
            if TOOLCHAIN_SIGNS.iter().any(|sign| prefix.join(sign).exists()) {
                // Debian spreads a toolchain over several folders, which it joins by links.
                let parts = WalkDir::new(prefix).max_depth(2).into_iter().flatten();
                let links = parts.filter(|part| part.depth() == 0 || part.path_is_symlink());
                paths.extend(links.map(walkdir::DirEntry::into_path));
            }
        }
        paths.push(folder);
    }
    paths
}

/// `/etc/resolv.conf` is often a link out of its folder.
const SYSTEM: &str = "/bin /sbin /lib /lib32 /lib64 /usr /opt /nix/store /sys /etc/resolv.conf /etc/localtime \
                      /proc/cpuinfo /proc/meminfo /proc/stat /proc/cgroups /proc/sys";

const TOOLS: [&str; 4] = ["go", "java", "node", "python3"];

const LIBRARIES: [&str; 5] = ["include", "lib", "lib64", "libexec", "pyvenv.cfg"];

/// A folder with one of these is nothing but an installation of Go, Java or conda.
const TOOLCHAIN_SIGNS: [&str; 3] = ["pkg/tool", "lib/jvm.cfg", "conda-meta"];

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    #[test]
    fn a_class_among_the_programs_stays_hidden() {
        let opt = tempfile::tempdir().unwrap();
        let [go, class] = ["go", "course/class"].map(|name| opt.path().join(name));
        [&go, &class].into_iter().try_for_each(fs::create_dir_all).unwrap();
        symlink(&class, opt.path().join("link")).unwrap();
        assert_eq!(without(vec![opt.path().into(), class.clone()], &[class]), [go]);
    }

    #[test]
    fn the_secrets_of_the_system_stay_hidden() {
        let etc = tempfile::tempdir().unwrap();
        let [hosts, shadow] = ["hosts", "shadow"].map(|name| etc.path().join(name));
        for (path, mode) in [(etc.path(), 0o755), (&hosts, 0o755), (&shadow, 0o750)] {
            fs::create_dir_all(path).unwrap();
            fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
        }
        assert_eq!(public_part(etc.path()), [hosts]);
    }
}
