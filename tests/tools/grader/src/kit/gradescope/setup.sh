#!/usr/bin/env bash
# Prepares Gradescope's image, as root: installs the compilers, builds the grader and the tests, and tries the sandbox.
#
# To try the kit elsewhere, set these variables for this script and for run_autograder:
#   AUTOGRADER    the folder that has the unpacked zip in `source` [/autograder]
#   LAB_PREFIX    the folder to install into, which all users have to be able to reach [/opt/raftlab]
#   LAB_CACHE     the folder in which the tests are built, likewise [cache in LAB_PREFIX]
#   LAB_PROGRAM   a `lab` to use in place of building the kit's own
set -euo pipefail
root=${AUTOGRADER:-/autograder}
prefix=${LAB_PREFIX:-/opt/raftlab}
release=@RUST@

# Where the kernel lacks Landlock, hand-ins run as another user. That user reads all in the prefix, and nothing in the root.
umask 022
chmod go= "$root"
mkdir -p "$prefix/bin"

is_pinned() { [[ $(rustc --version 2>/dev/null) = "rustc $release "* ]] && command -v cargo >/dev/null; }

is_public() {
  local folder=$1
  while [ "$folder" != / ]; do
    [ -n "$(find "$folder" -maxdepth 0 -perm -o=x)" ] || return 1
    folder=$(dirname "$folder")
  done
}

packages=()
command -v cc >/dev/null || packages+=(gcc libc6-dev)
is_pinned || command -v curl >/dev/null || packages+=(curl)
[ -e /etc/ssl/certs/ca-certificates.crt ] || packages+=(ca-certificates)
if [ ${#packages[@]} -gt 0 ]; then
  apt-get update
  DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends "${packages[@]}"
fi

if is_pinned; then
  sysroot=$(rustc --print sysroot)
else
  curl --proto =https --tlsv1.2 --silent --show-error --fail --retry 3 https://sh.rustup.rs |
    RUSTUP_HOME=$prefix/rustup CARGO_HOME=$prefix/cargo RUSTUP_INIT_SKIP_PATH_CHECK=yes \
      sh -s -- -y --no-modify-path --profile minimal --default-toolchain "$release"
  sysroot=$(RUSTUP_HOME=$prefix/rustup "$prefix/cargo/bin/rustc" "+$release" --print sysroot)
fi
sysroot=$(realpath "$sysroot")
if [ "$sysroot" != "$(realpath "$prefix")/rust" ]; then
  rm -rf "$prefix/rust"
  if is_public "$sysroot"; then
    ln -s "$sysroot" "$prefix/rust"
  else
    # Hard links take no space, but they cannot lead to another file system.
    mkdir "$prefix/rust"
    cp -al "$sysroot"/{bin,lib} "$prefix/rust" 2>/dev/null || cp -a --remove-destination "$sysroot"/{bin,lib} "$prefix/rust"
  fi
fi
export PATH=$prefix/rust/bin:$PATH

if [ -n "${LAB_PROGRAM:-}" ]; then
  install -m 755 "$LAB_PROGRAM" "$prefix/bin/lab"
else
  cargo install --locked --force --path "$root/source/lab" --root "$prefix" --target-dir "$prefix/build"
  rm -rf "$prefix/build"
fi
"$prefix/bin/lab" --internal-autograder prepare "$root" "${LAB_CACHE:-$prefix/cache}"
