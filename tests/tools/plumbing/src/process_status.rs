//! Parses `/proc/PID/status`. See proc_pid_status(5) for the format.

/// The status that Linux reports for a process. All values are zero on other systems, or if the process has exited.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProcessStatus {
    /// The resident memory of the process, in KiB.
    pub resident_kib: u64,
    /// The resident memory in KiB, excluding mapped files, which the kernel can evict when memory is low.
    pub anonymous_kib: u64,
    /// True if a debugger is attached, which may pause the process for any length of time.
    pub is_traced: bool,
}

impl ProcessStatus {
    /// Reads the status of the process with the id `pid`.
    pub fn of(pid: u32) -> Self {
        Self::read(&format!("/proc/{pid}/status"))
    }

    /// Reads the status of this process.
    pub fn own() -> Self {
        Self::read("/proc/self/status")
    }

    fn read(path: &str) -> Self {
        // The file contains the process name, which may not be valid UTF-8.
        Self::parse(&String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()))
    }

    fn parse(text: &str) -> Self {
        let number = |field: &str| {
            let line = text.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':'));
            line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0)
        };
        Self { resident_kib: number("VmRSS"), anonymous_kib: number("RssAnon"), is_traced: number("TracerPid") != 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_linux_says_is_read() {
        let text = "Name:\tlab\nTracerPid:\t17\nVmPeak:\t 9 kB\nVmRSS:\t    5120 kB\nRssAnon:\t 1 kB\n";
        assert_eq!(ProcessStatus::parse(text), ProcessStatus { resident_kib: 5120, anonymous_kib: 1, is_traced: true });
        assert!(!ProcessStatus::parse(&text.replace("17", "0")).is_traced);
        assert_eq!(ProcessStatus::parse(""), ProcessStatus::default());
        if cfg!(target_os = "linux") {
            assert!(ProcessStatus::own().resident_kib > 100);
            assert!(ProcessStatus::of(std::process::id()).anonymous_kib > 0);
        }
    }
}
