//! `cargo page FOLDER [SOURCE]` builds the monitor as a folder that any static host can serve. `SOURCE` is the address
//! of the source code, to which the page then links.

#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "it runs cargo, and writes files"
)]

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use anyhow::{Context, bail, ensure};
use lzma_rust2::{XzOptions, XzWriter};
use serde_json::Value;
use wasm_bindgen_cli_support::Bindgen;

const TARGET: &str = "wasm32-unknown-unknown";

/// The name of the module, and of the script that calls it.
const MODULE: &str = "monitor";

/// The module that unpacks it, since not every host compresses.
const UNPACKER: &str = "unpacker";

/// The list of a teacher's lessons. A new build keeps it.
const LESSONS: &str = "lessons.txt";

const INDEX: &str = "index.html";

/// The one script outside of the folder of the code. It must outlast that folder, to find the next one.
const LOADER: &str = "load.js";

/// The start of the name of the folder with the code. The hash of its content follows, so no cache can mix the
/// files of two builds.
const BUILD: &str = "build-";

/// The usual level of xz. Its dictionary holds the whole module.
const XZ_LEVEL: u32 = 6;

/// The content of each file, by its name.
type Files = BTreeMap<String, Vec<u8>>;

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let is_address = |text: &str| text.starts_with("https://") && !text.contains(['"', '<', ' ']);
    let (folder, source) = match &arguments[..] {
        [folder] if !folder.starts_with('-') => (Path::new(folder), None),
        [folder, source] if is_address(source) => (Path::new(folder), Some(source.as_str())),
        _ => bail!("usage: cargo page FOLDER [https://ADDRESS-OF-THE-SOURCE]"),
    };
    let package = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let compiled = compile(&package)?;
    let mut files = read_page(&package)?;
    let unpacker =
        bind(&compiled.with_file_name(format!("{UNPACKER}.wasm")), UNPACKER, &mut files)?;
    let module = bind(&compiled, MODULE, &mut files)?;
    // Some hosts refuse a type of file that they do not know, such as `.wasm`.
    files.insert(format!("{UNPACKER}.bin"), unpacker);
    files.insert(format!("{MODULE}.bin"), pack(&module)?);
    write_site(files, &package, folder, source)
        .with_context(|| format!("cannot write {}", folder.display()))?;
    println!("wrote {0}; to try it: python3 -m http.server --directory {0}", folder.display());
    Ok(())
}

/// Compiles the package of the page, and returns the path of its module.
fn compile(package: &Path) -> anyhow::Result<PathBuf> {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.args(["build", "--locked", "--profile", "page", "--target", TARGET]);
    cargo.arg("--manifest-path").arg(package.join("Cargo.toml"));
    cargo.args(["--message-format", "json-render-diagnostics"]).stderr(Stdio::inherit());
    let output = cargo.output().context("cannot run cargo")?;
    ensure!(output.status.success(), "the build has failed; it needs: rustup target add {TARGET}");
    let messages = serde_json::Deserializer::from_slice(&output.stdout).into_iter::<Value>();
    let mut own = messages.flatten().filter(|message| message["target"]["name"] == "epaxos_web");
    let path = own.find_map(|message| message["filenames"][0].as_str().map(PathBuf::from));
    path.context("cargo has named no module")
}

fn read_page(package: &Path) -> anyhow::Result<Files> {
    let mut files = Files::new();
    for entry in fs::read_dir(package.join("page"))? {
        let entry = entry?;
        files.insert(entry.file_name().display().to_string(), fs::read(entry.path())?);
    }
    Ok(files)
}

/// Adds the script of a compiled module to the files, and returns the module that it expects.
fn bind(compiled: &Path, name: &str, files: &mut Files) -> anyhow::Result<Vec<u8>> {
    let mut bindgen = Bindgen::new();
    bindgen.input_path(compiled).out_name(name).web(true)?.remove_name_section(true);
    let mut output = bindgen.omit_default_module_path(true).generate_output()?;
    files.insert(format!("{name}.js"), output.js().into());
    Ok(output.wasm_mut().emit_wasm())
}

fn pack(module: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut writer = XzWriter::new(Vec::new(), XzOptions::with_preset(XZ_LEVEL))?;
    writer.write_all(module)?;
    writer.finish()
}

fn write_site(
    mut files: Files,
    package: &Path,
    folder: &Path,
    source: Option<&str>,
) -> anyhow::Result<()> {
    let mut hasher = DefaultHasher::new();
    files.hash(&mut hasher);
    let build = format!("{BUILD}{:016x}", hasher.finish());
    let index = String::from_utf8(files.remove(INDEX).context("the page has no index")?)?;
    fs::create_dir_all(folder.join(&build))?;
    for (name, content) in files {
        match name.as_str() {
            LESSONS if folder.join(LESSONS).exists() => {}
            LESSONS | LOADER => fs::write(folder.join(name), content)?,
            _ => fs::write(folder.join(&build).join(name), content)?,
        }
    }
    fs::copy(package.join("../../LICENSE"), folder.join("LICENSE.txt"))?;
    fs::write(folder.join("DEPENDENCIES.txt"), epaxos_licenses::notices("epaxos-web", TARGET)?)?;
    let link = source.map(|source| format!(" href=\"{source}\"")).unwrap_or_default();
    // The folder may be on a server already, so the index comes after the files that it names.
    fs::write(folder.join(INDEX), index.replace("{build}", &build).replace(" {source}", &link))?;
    remove_other_builds(folder, &build)
}

fn remove_other_builds(folder: &Path, build: &str) -> anyhow::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().display().to_string();
        if name.starts_with(BUILD)
            && name != build
            && entry.path().join(format!("{MODULE}.bin")).exists()
        {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}
