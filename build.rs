//! Compiles `proto/` into `OUT_DIR`, without `protoc`, and determines the version.

use std::error::Error;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use protox::prost::Message;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rustc-env=PROGRAM_VERSION={}", version());
    let files = protox::compile(FILES, ["proto"])?;
    // The server returns these descriptions to reflection clients.
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    fs::write(out.join("epaxos.v1.bin"), files.encode_to_vec())?;
    // The tests call replicas with the code that other programs would generate.
    let for_tests = tonic_prost_build::configure().emit_rerun_if_changed(false);
    for_tests.compile_fds(files.clone())?;
    let own = out.join("own");
    fs::create_dir_all(&own)?;
    tonic_prost_build::configure()
        .emit_rerun_if_changed(false)
        .out_dir(own)
        .codec_path("crate::net::codec::PieceCodec")
        // These types have their own encoding; see there.
        .extern_path(".epaxos.v1.Operation", "crate::net::operation::WireOperation")
        .extern_path(".epaxos.v1.Batch", "crate::net::batch::Batch")
        .extern_path(".epaxos.v1.ProposeBatchRequest", "crate::net::batch::Proposals")
        .compile_fds(files)?;
    let storage = out.join("storage");
    fs::create_dir_all(&storage)?;
    tonic_prost_build::configure()
        .emit_rerun_if_changed(false)
        .out_dir(storage)
        .bytes(".epaxos.storage.v1.Payload")
        .compile_fds(protox::compile(["epaxos/storage/v1/storage.proto"], ["proto"])?)?;
    Ok(())
}

/// Returns the version of the package, with the commit if the sources are a repository.
fn version() -> String {
    let git = |arguments: &[&str]| {
        let output = Command::new("git")
            .args(["--git-dir=.git", "rev-parse"])
            .args(arguments)
            .output()
            .ok()?;
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
    };
    // This file grows with every commit and every checkout.
    if let Some(log) = git(&["--git-path", "logs/HEAD"]).filter(|log| fs::metadata(log).is_ok()) {
        println!("cargo:rerun-if-changed={log}");
    }
    let commit = git(&["--short=9", "HEAD"]).map(|commit| format!(" ({commit})"));
    format!("{}{}", env!("CARGO_PKG_VERSION"), commit.unwrap_or_default())
}

const FILES: [&str; 5] = [
    "epaxos/v1/kv.proto",
    "epaxos/v1/replica.proto",
    "epaxos/v1/command.proto",
    "epaxos/v1/dispatch.proto",
    "epaxos/v1/monitor.proto",
];
