//! Finds calls that the grader's sandbox blocks because they access the host's files, network, processes or
//! environment.

use crate::ALLOW;
use crate::mentions::{Mention, mentions};
use crate::names::Names;
use crate::tokens::Tree;

/// The kind of host resource that a call accesses.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Access {
    /// The call creates, changes or removes a file or a folder.
    WriteFile,
    /// The call reads a file or a folder.
    ReadFile,
    /// The call opens a socket.
    Socket,
    /// The call starts a process, or opens a pipe.
    Process,
    /// The call reads an environment variable.
    Variable,
}

pub(crate) const ACCESSES: [(&str, Access); 36] = [
    ("std::fs::File::create", Access::WriteFile),
    ("std::fs::File::create_new", Access::WriteFile),
    ("std::fs::File::options", Access::WriteFile),
    ("std::fs::OpenOptions::new", Access::WriteFile),
    ("std::fs::DirBuilder::new", Access::WriteFile),
    ("std::fs::copy", Access::WriteFile),
    ("std::fs::create_dir", Access::WriteFile),
    ("std::fs::create_dir_all", Access::WriteFile),
    ("std::fs::hard_link", Access::WriteFile),
    ("std::fs::remove_dir", Access::WriteFile),
    ("std::fs::remove_dir_all", Access::WriteFile),
    ("std::fs::remove_file", Access::WriteFile),
    ("std::fs::rename", Access::WriteFile),
    ("std::fs::set_permissions", Access::WriteFile),
    ("std::fs::write", Access::WriteFile),
    ("std::os::unix::fs::symlink", Access::WriteFile),
    ("std::fs::File::open", Access::ReadFile),
    ("std::fs::read", Access::ReadFile),
    ("std::fs::read_dir", Access::ReadFile),
    ("std::fs::read_to_string", Access::ReadFile),
    ("std::env::set_current_dir", Access::ReadFile),
    ("std::net::TcpListener::bind", Access::Socket),
    ("std::net::TcpStream::connect", Access::Socket),
    ("std::net::TcpStream::connect_timeout", Access::Socket),
    ("std::net::UdpSocket::bind", Access::Socket),
    ("std::os::unix::net::UnixDatagram::bind", Access::Socket),
    ("std::os::unix::net::UnixDatagram::pair", Access::Socket),
    ("std::os::unix::net::UnixDatagram::unbound", Access::Socket),
    ("std::os::unix::net::UnixListener::bind", Access::Socket),
    ("std::os::unix::net::UnixStream::connect", Access::Socket),
    ("std::os::unix::net::UnixStream::pair", Access::Socket),
    ("std::process::Command::new", Access::Process),
    ("std::io::pipe", Access::Process),
    ("std::env::var", Access::Variable),
    ("std::env::var_os", Access::Variable),
    ("std::env::vars", Access::Variable),
];

/// Returns the kind, file and line of each access in the crate whose root file is `lib`, in sorted order. `read`
/// returns the text of a file.
pub fn find_accesses(lib: &str, read: &dyn Fn(&str) -> Option<String>) -> Vec<(Access, String, usize)> {
    let tree = Tree::read(lib, read);
    let mut found = Vec::new();
    for Mention { item, is_call, place, .. } in mentions(&tree.tokens, &Names::of(&tree)) {
        let Some(&(_, access)) = ACCESSES.iter().find(|(call, _)| is_call && *call == item) else { continue };
        let (file, text) = &tree.files[place.file];
        if !text.lines().nth(place.line.saturating_sub(1)).is_some_and(|line| line.contains(ALLOW)) {
            found.push((access, file.clone(), place.line));
        }
    }
    found.sort();
    found.dedup();
    found
}
