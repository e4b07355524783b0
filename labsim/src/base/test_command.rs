//! Formats a `cargo test` command whose environment variables apply to that command only.
//!
//! A variable that stayed set would silently change later commands. For example, `LAB_SEED` runs one seed.

/// The characters that PowerShell interprets inside double quotes. It treats typographic quotes like plain ones.
const SPECIAL_IN_POWERSHELL: [char; 6] = ['$', '`', '"', '“', '”', '„'];

/// Returns a command that runs `cargo test ARGUMENTS` with the given `variables`, in this platform's shell syntax.
pub fn cargo_test(variables: &[(&str, String)], arguments: &str) -> String {
    if cfg!(windows) {
        with_cargo_config(variables, arguments, |name| std::env::var(name).ok())
    } else {
        with_assignments(variables, arguments)
    }
}

/// Uses the `NAME=value command` syntax of sh, bash, zsh and fish.
fn with_assignments(variables: &[(&str, String)], arguments: &str) -> String {
    let mut command = String::new();
    for (name, value) in variables {
        if value.chars().all(|char| char.is_alphanumeric() || "/._-:,=".contains(char)) && !value.starts_with('=') {
            command += &format!("{name}={value} ");
        } else {
            command += &format!("{name}='{}' ", value.replace('\'', r"'\''"));
        }
    }
    format!("{command}cargo test {arguments}")
}

/// Uses cargo's `[env]` table, because PowerShell and cmd cannot set a variable for a single command. The quoting works
/// in both shells and in Git Bash, unless a value contains a character such as `$`. No quoting protects that in all
/// three, so the command is then written for Git Bash if that shell is in use, and otherwise for PowerShell. `current`
/// looks up a variable's current value.
fn with_cargo_config(variables: &[(&str, String)], arguments: &str, current: fn(&str) -> Option<String>) -> String {
    let is_special =
        |value: &str| value.contains(SPECIAL_IN_POWERSHELL) || value.contains('!') || value.contains(r"\\");
    if current("MSYSTEM").is_some() && variables.iter().any(|(_, value)| is_special(value)) {
        return with_assignments(variables, arguments);
    }
    let mut command = "cargo test".to_owned();
    for (name, value) in variables {
        // TOML's literal strings have no escapes, so they keep the backslashes of a path.
        let quote = if value.contains('\'') { "'''" } else { "'" };
        let literal = format!("{quote}{value}{quote}");
        // Cargo overrides an existing environment variable only if `force` is set.
        if current(name).is_some_and(|current| current != *value) {
            command += &config_option(&format!("env.{name}.value={literal}"));
            command += &config_option(&format!("env.{name}.force=true"));
        } else {
            command += &config_option(&format!("env.{name}={literal}"));
        }
    }
    format!("{command} {arguments}")
}

fn config_option(setting: &str) -> String {
    format!(" --config {}", quoted_for_windows(setting))
}

/// Quotes `word` with double quotes, which cmd also accepts, or with single quotes if PowerShell would change it.
pub fn quoted_for_windows(word: &str) -> String {
    if !word.contains(SPECIAL_IN_POWERSHELL) {
        return format!("\"{word}\"");
    }
    let mut escaped = word.to_owned();
    for quote in ["'", "‘", "’", "‚", "‛"] {
        escaped = escaped.replace(quote, &quote.repeat(2));
    }
    format!("'{escaped}'")
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs;
    use std::process::Command;

    use super::*;

    #[test]
    fn a_value_that_the_shell_would_expand_is_single_quoted() {
        let command = |value: &str, current| with_cargo_config(&[("FILE", value.to_owned())], "-q", current);
        for value in ["a$b.run", "a`b.run", "a“b”.run"] {
            assert_eq!(command(value, |_| None), format!("cargo test --config 'env.FILE=''{value}''' -q"));
        }
        assert_eq!(command("$it’s", |_| None), "cargo test --config 'env.FILE=''$it’’s''' -q");
        for value in ["a$b.run", "a`b.run", "a!b.run", r"\\host\a.run"] {
            let in_git_bash = command(value, |name| (name == "MSYSTEM").then(String::new));
            assert_eq!(in_git_bash, format!("FILE='{value}' cargo test -q"));
        }
    }

    /// Runs both forms with the real cargo, in a package whose only test is a program that prints its variables.
    #[test]
    fn both_forms_set_the_variables_for_the_test_and_leave_none_behind() {
        let package = tempfile::tempdir().unwrap();
        let manifest = "package = { name = 'echo', edition = '2024' }\nworkspace = {}\n\
                        test = [{ name = 'echo', path = 'echo.rs', harness = false }]";
        let source = r#"fn main() { for name in ["FILE", "LEVEL"] { println!("{}", std::env::var(name).unwrap()) } }"#;
        fs::write(package.path().join("Cargo.toml"), manifest).unwrap();
        fs::write(package.path().join("echo.rs"), source).unwrap();

        let path = r"C:\it's mine\a & b.run";
        let variables = [("FILE", path.to_owned()), ("LEVEL", "warn,raft::log=debug".to_owned())];
        let current = |name: &str| (name == "LEVEL").then(|| "off".to_owned());
        for command in [with_assignments(&variables, "-q"), with_cargo_config(&variables, "-q", current)] {
            let mut shell = Command::new("sh");
            shell.args(["-c", &format!("{command}; echo \"$FILE|$LEVEL\"")]).current_dir(package.path());
            shell.env("LEVEL", "off").env_remove("FILE").env("CARGO_TARGET_DIR", package.path().join("target"));
            let output = shell.output().unwrap();
            let expected = format!("{path}\nwarn,raft::log=debug\n|off\n");
            assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{command}: {output:?}");
        }
    }
}
