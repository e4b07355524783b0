.PHONY: book thorough cluster tls bugs habits hashes pictures bench package installed-lock

help: help-course
.PHONY: help-course
help-course:
	@echo "make book     build the manual in target/book (requires mdBook 0.5)"
	@echo "make thorough run the slow tests, which build another workspace, wait or take several seconds"
	@echo "make cluster  kill, pause and disconnect real server processes (CLUSTER_ROUNDS=100 runs longer)"
	@echo "make tls      test the cluster with the tls feature, which no other target compiles"
	@echo "make bugs     insert each catalog bug into a copy of the solution and show which tests find it"
	@echo "make habits   show the penalties for harmless student habits (cargo lab habits uses more seeds)"
	@echo "make hashes   check that release and debug builds produce identical runs"
	@echo "make pictures redraw the run diagrams in the handouts"
	@echo "make bench    time the first build, the simulator and one seed of each part"
	@echo "              to compare with another lab binary, set LAB_PEER to it and LAB_PEER_WORKSPACE to its clone"
	@echo "make package  build the instructor package of lab (cargo lab package builds the student package)"

book:
	cargo lab book

thorough:
	cargo test --workspace --no-fail-fast --tests -- --ignored

cluster:
	cargo test --package cluster --test real -- --include-ignored

tls:
	cargo test --package labrpc --package cluster --features cluster/tls --lib --test real tls
	CARGO_BUILD_WARNINGS=deny cargo clippy --package labrpc --package cluster --features cluster/tls --all-targets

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
	.ci/waits

# Its standard output is only the path of the archive. It leaves the unpacked package beside it.
INSTALLED := --locked --manifest-path tests/starter/Cargo.toml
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
	CARGO_BUILD_WARNINGS=deny CARGO_TARGET_DIR=target/raftlab cargo clippy --locked --manifest-path tests/starter/Cargo.toml
	CARGO_BUILD_WARNINGS=deny CARGO_TARGET_DIR=target/raftlab cargo clippy $(INSTALLED) --no-default-features
