//! Takes the rights of a process away, for good and for all its children. None of this needs root.

use std::path::PathBuf;

use landlock::{
    ABI, Access, AccessFs, CompatLevel, Compatible, Ruleset, RulesetAttr, RulesetCreated,
    RulesetCreatedAttr, RulesetError, Scope, path_beneath_rules,
};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

/// Fails with the reason if this kernel cannot confine a process.
pub fn check_support() -> Result<(), String> {
    ruleset().map_err(|_| "the sandbox needs Linux 6.2 or later, with Landlock enabled")?;
    filter().map(drop).map_err(|error| error.to_string())
}

/// Confines the calling thread.
pub(super) fn confine(
    listable: &[PathBuf],
    readable: &[PathBuf],
    writable: &[PathBuf],
) -> anyhow::Result<()> {
    ruleset()?
        .add_rules(path_beneath_rules(listable, AccessFs::ReadDir))?
        .add_rules(path_beneath_rules(readable, AccessFs::from_read(NEWEST)))?
        // The files of other processes would show their arguments, such as the seed.
        .add_rules(path_beneath_rules(["/proc/self"], AccessFs::from_read(NEWEST)))?
        .add_rules(path_beneath_rules(DEVICES, AccessFs::ReadFile | AccessFs::WriteFile))?
        .add_rules(path_beneath_rules(writable, AccessFs::from_all(NEWEST)))?
        .restrict_self()?;
    // Root could get around the rules. Landlock has already forbidden to gain capabilities again.
    let none = CapabilitySet::empty();
    set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })?;
    Ok(seccompiler::apply_filter(&filter()?)?)
}

fn ruleset() -> Result<RulesetCreated, RulesetError> {
    Ruleset::default()
        .set_compatibility(CompatLevel::HardRequirement)
        .handle_access(AccessFs::from_all(OLDEST))?
        .set_compatibility(CompatLevel::BestEffort)
        .handle_access(AccessFs::from_all(NEWEST))?
        .scope(Scope::Signal)?
        .create()
}

/// Forbids to open a Unix socket. Behind those, the desktop, the SSH agent and Docker act with the teacher's rights.
fn filter() -> anyhow::Result<BpfProgram> {
    let family = libc::AF_UNIX.cast_unsigned().into();
    let is_unix = SeccompCondition::new(0, SeccompCmpArgLen::Dword, SeccompCmpOp::Eq, family)?;
    let calls = [
        (libc::SYS_socket, vec![SeccompRule::new(vec![is_unix])?]),
        // This opens sockets without a system call.
        (libc::SYS_io_uring_setup, Vec::new()),
    ];
    let refusal = SeccompAction::Errno(libc::EACCES.cast_unsigned());
    let architecture = std::env::consts::ARCH.try_into()?;
    Ok(SeccompFilter::new(calls.into(), SeccompAction::Allow, refusal, architecture)?.try_into()?)
}

/// Before this version of Landlock, a process could empty any file.
const OLDEST: ABI = ABI::V3;

/// This version also keeps signals inside.
const NEWEST: ABI = ABI::V6;

const DEVICES: [&str; 4] = ["/dev/null", "/dev/zero", "/dev/random", "/dev/urandom"];
