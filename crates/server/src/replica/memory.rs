//! The memory that the process may use, and the quota of the store that follows from it.

use std::fs;
use std::path::Path;
use std::process::Command;

use rustix::process::{Resource, getrlimit};

/// Returns the default of `--max-store-bytes`. `None` if the system names no limit.
pub(crate) fn default_quota() -> Option<u64> {
    let limit = |resource| getrlimit(resource).current;
    let processors = std::thread::available_parallelism().map_or(1, usize::from);
    let addresses = limit(Resource::As).map(|limit| usable_addresses(limit, processors));
    let system = system_limit(|path| fs::read_to_string(path).ok());
    let system =
        system.or_else(|| printed_size(Command::new("/usr/sbin/sysctl").args(MACOS_MEMORY)));
    [addresses, limit(Resource::Data), system].into_iter().flatten().min().map(quota_for)
}

/// The arguments with which `sysctl` prints the physical memory of a Mac, in bytes.
const MACOS_MEMORY: [&str; 2] = ["-n", "hw.memsize"];

/// Returns the number that a program prints.
fn printed_size(program: &mut Command) -> Option<u64> {
    let output = program.output().ok().filter(|output| output.status.success())?;
    String::from_utf8(output.stdout).ok()?.trim().parse().ok()
}

/// Returns the part of a limited address space that can hold data. The C library reserves 64 MiB of it
/// for each thread: those of the runtime, and a few others.
fn usable_addresses(limit: u64, processors: usize) -> u64 {
    limit.saturating_sub((processors as u64 + 4) * (64 << 20)).max(limit / 4)
}

/// Returns the quota for a process with this much memory. A restart and the installation of a snapshot
/// may need the store's memory more than twice.
fn quota_for(memory: u64) -> u64 {
    (memory - RESERVED.min(memory / 2)) / 3
}

/// The memory for the program, its log and its connections, in bytes.
const RESERVED: u64 = 512 << 20;

/// Returns the lowest of the physical memory and the limits of the process's control groups. `read`
/// returns the text of a file.
fn system_limit(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let physical = read(Path::new("/proc/meminfo")).and_then(|text| {
        let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
        total.trim().strip_suffix(" kB")?.parse::<u64>().ok()?.checked_mul(1024)
    });
    let mut limits = Vec::from_iter(physical);
    for line in read(Path::new("/proc/self/cgroup")).unwrap_or_default().lines() {
        let (root, file, group) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("/sys/fs/cgroup", "memory.max", group),
            [_, controllers, group] if controllers.split(',').any(|it| it == "memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group)
            }
            _ => continue,
        };
        // The limits of the outer groups apply too. A container may see its own group as the root.
        let groups = Path::new(group.trim_start_matches('/')).ancestors();
        let texts = groups.filter_map(|group| read(&Path::new(root).join(group).join(file)));
        limits.extend(texts.filter_map(|text| text.trim().parse::<u64>().ok()));
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit(groups: &str, files: &[(&str, &str)]) -> Option<u64> {
        let common = [("/proc/meminfo", "MemTotal:   8 kB\n"), ("/proc/self/cgroup", groups)];
        system_limit(|path| {
            let found = common.iter().chain(files).find(|(name, _)| Path::new(name) == path);
            found.map(|(_, text)| (*text).to_owned())
        })
    }

    #[test]
    fn the_lowest_limit_applies() {
        assert_eq!(system_limit(|_| None), None);
        assert_eq!(limit("0::/\n", &[("/sys/fs/cgroup/memory.max", "max\n")]), Some(8192));
        let nested = [
            ("/sys/fs/cgroup/a/b/memory.max", "7000\n"),
            ("/sys/fs/cgroup/a/memory.max", "5000\n"),
        ];
        assert_eq!(limit("0::/a/b\n", &nested), Some(5000));
        let first_version = |text| {
            let files = [("/sys/fs/cgroup/memory/memory.limit_in_bytes", text)];
            limit("5:cpu:/\n4:memory:/docker/1\n0::/\n", &files)
        };
        assert_eq!(first_version("3000\n"), Some(3000));
        assert_eq!(first_version("9223372036854771712\n"), Some(8192));
    }

    #[test]
    fn a_program_can_name_the_size() {
        let size = |line| printed_size(Command::new("sh").args(["-c", line]));
        assert_eq!(size("echo 17179869184"), Some(16 << 30));
        assert_eq!([size("echo unknown oid"), size("echo 1; exit 1")], [None, None]);
    }

    #[test]
    fn this_system_has_a_quota() {
        assert!(default_quota().is_some_and(|quota| quota >= 1 << 20));
    }

    #[test]
    fn the_quota_leaves_room_for_the_rest() {
        assert_eq!(quota_for(2 << 30), 512 << 20);
        assert_eq!(quota_for(384 << 20), 64 << 20);
        assert_eq!(usable_addresses(1 << 30, 2), 640 << 20);
        assert_eq!(usable_addresses(1 << 30, 64), 256 << 20);
    }
}
