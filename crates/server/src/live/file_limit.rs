//! Detects that the process has no free file descriptors, which can stall a cluster.

use std::fs::File;

use rustix::io::Errno;

use epaxos_observe::control::error::ControlError;

/// Adds the cause to a timeout if the process or the system has too many open files.
pub(super) fn explain(timeout: ControlError) -> ControlError {
    let error_code = File::open("/dev/null").err().and_then(|error| error.raw_os_error());
    let full = [Errno::MFILE, Errno::NFILE].map(Errno::raw_os_error);
    if error_code.is_some_and(|code| full.contains(&code)) {
        ControlError::TooManyOpenFiles(Box::new(timeout))
    } else {
        timeout
    }
}
