//! Compiles `proto/` into `OUT_DIR`, without `protoc`, and determines the version.
//!
//! `crates/server/generated` is a copy of `OUT_DIR/server`, and a test keeps it current. The server cannot generate
//! its own code: its archive from `cargo package` has no file from outside its folder, and a symbolic link
//! becomes a text file on Windows.

use std::error::Error;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

use protox::prost::Message;
use protox::prost_reflect::prost_types::FileDescriptorSet;
use protox::prost_reflect::prost_types::field_descriptor_proto::Type;

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rustc-env=PROGRAM_VERSION={}", version());
    let files = protox::compile(FILES, ["proto"])?;
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    let server = out.join("server");
    fs::create_dir_all(server.join("plain"))?;
    // Tests and examples call replicas with the code that other programs would generate.
    tonic_prost_build::configure().emit_rerun_if_changed(false).compile_fds(files.clone())?;
    fs::copy(out.join("epaxos.v1.rs"), server.join("plain/epaxos.v1.rs"))?;
    // The server returns these descriptions to reflection clients.
    fs::write(server.join("epaxos.v1.bin"), files.encode_to_vec())?;
    tonic_prost_build::configure()
        .emit_rerun_if_changed(false)
        .out_dir(&server)
        .codec_path("crate::net::codec::SmallBufferCodec")
        .bytes(".epaxos.v1.Payload")
        .bytes(".epaxos.v1.Put")
        .boxed(".epaxos.v1.Envelope.message.change")
        .extern_path(".epaxos.v1.ProposeBatchRequest", "crate::net::limited_list::Proposals")
        .extern_path(".epaxos.v1.Transaction", "crate::net::limited_list::LimitedTransaction")
        .compile_fds(with_encoded_batches(files))?;
    tonic_prost_build::configure()
        .emit_rerun_if_changed(false)
        .out_dir(&server)
        .bytes(".epaxos.storage.v1.Payload")
        .compile_fds(protox::compile(["epaxos/storage/v1/storage.proto"], ["proto"])?)?;
    Ok(())
}

/// Turns the fields of the type `Batch` into bytes, which look the same on the wire. A replica encodes
/// and decodes a batch separately, like a stored one.
fn with_encoded_batches(mut files: FileDescriptorSet) -> FileDescriptorSet {
    let messages = files.file.iter_mut().flat_map(|file| &mut file.message_type);
    for field in messages.flat_map(|message| &mut message.field) {
        if field.type_name.take_if(|name| name == ".epaxos.v1.Batch").is_some() {
            field.set_type(Type::Bytes);
        }
    }
    files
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

const FILES: [&str; 8] = [
    "epaxos/v1/kv.proto",
    "epaxos/v1/backup.proto",
    "epaxos/v1/replica.proto",
    "epaxos/v1/command.proto",
    "epaxos/v1/dispatch.proto",
    "epaxos/v1/monitor.proto",
    "epaxos/v1/diagnostics.proto",
    "epaxos/v1/members.proto",
];
