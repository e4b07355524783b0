//! Opens a run in gdb or lldb and stops at a point described in the run's report.
//!
//! `lab debug` first records the run and lists its *moments*, the points at which it can stop. Every lock acquisition
//! and every event is a moment. `stops.rs` selects the moments that the report mentions. `launch.rs` then builds the
//! student's code without optimizations and starts a debugger with the scripts in this folder. To reach a moment, the
//! scripts set a breakpoint on an empty function and replay the run. `moments.rs` calls that function when the run
//! reaches the requested moment.

pub(crate) mod latest_failure;
pub(crate) mod launch;
pub(crate) mod moments;
pub(crate) mod stops;

pub(crate) fn is_available() -> bool {
    check_system(std::env::consts::OS).is_ok()
}

/// Checks that `lab debug` works on the operating system with this name.
///
/// Windows cannot relink a program while it runs, and keeps debug information in a format that the scripts cannot use.
pub(crate) fn check_system(os: &str) -> Result<(), String> {
    if os == "windows" {
        return Err("`cargo lab debug` does not work on native Windows; run it in WSL 2, which you can install with \
                    `wsl --install`"
            .to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn native_windows_is_referred_to_wsl() {
        assert!(check_system("windows").unwrap_err().contains("WSL 2"));
        assert_eq!(check_system("linux"), Ok(()));
        assert_eq!(check_system("macos"), Ok(()));
        assert_eq!(is_available(), !cfg!(windows));
    }
}
