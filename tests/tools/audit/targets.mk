.PHONY: book thorough cluster tls bugs habits hashes pictures bench package installed-lock

help: help-course
.PHONY: help-course
help-course:
	@echo "make book     the manual as a book, in target/book; it needs mdBook 0.5"
	@echo "make thorough the slow tests, which build another workspace or wait for real timeouts"
	@echo "make cluster  real processes, which are killed, stopped and cut off; CLUSTER_ROUNDS=100 for more"
	@echo "make tls      the cluster with the feature tls, which no other command compiles"
	@echo "make bugs     known bugs in a copy of the solution, and what finds them"
	@echo "make habits   harmless habits of students, and what they cost; cargo lab habits has more seeds"
	@echo "make hashes   whether a release build makes the same runs as a debug build"
	@echo "make pictures the pictures of runs in the handouts, drawn anew"
	@echo "make bench    what the first build, the simulator and a seed of each part cost"
	@echo "              LAB_PEER names a lab program to compare with, and LAB_PEER_WORKSPACE its clone"
	@echo "make package  the instructor's package of the lab command; cargo lab package makes the students'"

book:
	cargo lab book

thorough:
	cargo test --workspace --no-fail-fast --tests -- --ignored

cluster:
	cargo test --package cluster --test real -- --include-ignored

tls:
	cargo test --package labrpc --package cluster --features cluster/tls --lib --test real tls
	cargo clippy --package labrpc --package cluster --features cluster/tls --all-targets -- -D warnings

bugs:
	cargo lab bugs

habits:
	cargo lab habits --seeds 1

HASHES := run --seeds 20 --json 2>/dev/null | grep -o '"hash":"[0-9a-f]*"'
hashes:
	cargo build --release --package tests --bin lab
	cargo lab $(HASHES) >target/hashes.debug
	target/release/lab $(HASHES) >target/hashes.release
	cmp target/hashes.debug target/hashes.release

pictures:
	.ci/browser pictures

bench:
	cargo bench -p labsim-tests
	cargo bench -p course

# It prints only the path of the archive, and leaves the unpacked package beside it.
INSTALLED := --quiet --locked --manifest-path tests/starter/Cargo.toml
package:
	@set -e; export CARGO_TARGET_DIR="$$PWD/target/raftlab"; \
	folder="$$CARGO_TARGET_DIR/package/raftlab-$$(cargo pkgid $(INSTALLED) | sed 's/.*[@#]//')"; rm -rf "$$folder"; \
	for place in "$$folder" "$$folder.crate"; do cargo run $(INSTALLED) -- package --instructor "$$place" >/dev/null; done; \
	echo "$$folder.crate"

# Gives the installed `lab` the versions that the workspace has, after a change of its dependencies or the grader's.
installed-lock:
	cp Cargo.lock tests/starter/Cargo.lock
	cargo metadata --format-version 1 --manifest-path tests/starter/Cargo.toml >/dev/null

# The installed `lab` is a package outside of the workspace.
check: check-starter
.PHONY: check-starter
check-starter:
	cargo fmt --manifest-path tests/starter/Cargo.toml --check
	CARGO_TARGET_DIR=target/raftlab cargo clippy --locked --manifest-path tests/starter/Cargo.toml -- -D warnings
	CARGO_TARGET_DIR=target/raftlab cargo clippy $(INSTALLED) --no-default-features -- -D warnings
