#!/usr/bin/env bash
# Prepares the Gradescope image: installs the compilers, builds the grader and tests, and checks the sandbox. Run it as
# root.
#
# To try the kit elsewhere, set these variables for this script and for run_autograder:
#   AUTOGRADER    the folder that contains the unpacked zip in `source` [/autograder]
#   LAB_PREFIX    the folder to install into, which all users must be able to access [/opt/raftlab]
#   LAB_CACHE     the build folder for the tests, which all users must be able to access [cache in LAB_PREFIX]
#   LAB_PROGRAM   an existing `lab` executable to use instead of building one
set -euo pipefail
root=${AUTOGRADER:-/autograder}
prefix=${LAB_PREFIX:-/opt/raftlab}
release=@RUST@

# Without Landlock, submissions run as a separate user, who can read everything in $prefix but nothing in $root.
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
    # Hard links save space but do not work across file systems.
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
