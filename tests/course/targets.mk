.PHONY: thorough cluster tls smaller bugs habits hashes pictures bench package

help: help-course
.PHONY: help-course
help-course:
	@echo "make thorough what takes longer: unit tests of the framework, hostile programs, the project itself"
	@echo "make cluster  real processes, which are killed, stopped and cut off; CLUSTER_ROUNDS=100 for more"
	@echo "make tls      the cluster with the feature tls, which no other command compiles"
	@echo "make smaller  the commands that shrink, save and compare runs, on a copy with a known bug"
	@echo "make bugs     known bugs in a copy of the solution, and what finds them"
	@echo "make habits   harmless habits of students, and what they cost; cargo lab habits has more seeds"
	@echo "make hashes   whether a release build makes the same runs as a debug build"
	@echo "make pictures the pictures of runs in the handouts, drawn anew"
	@echo "make bench    what the simulator costs, and what watching does"
	@echo "make package  the lab command as a package, for machines without a clone"

# Their targets have `test = false`, so that a stranger's first `cargo test --workspace` is short. To optimize a crate's
# unit tests takes longer than to run them; what the crate depends on is optimized, and built already.
UNITS := labsim linear grading
.PHONY: $(UNITS:%=unit-%)
thorough: $(UNITS:%=unit-%)
	cargo test --no-fail-fast --package runner --package course --lib
	cargo test --package kvraft --test clerk -- --ignored
	cargo test --workspace --no-fail-fast --test agree --test interposed --test hostile --test hostile_under_cargo \
		--test main --test project

$(UNITS:%=unit-%):
	cargo test --package $(@:unit-%=%) --lib --config profile.dev.package.$(@:unit-%=%).opt-level=0

cluster:
	cargo test --package cluster --test real

tls:
	cargo test --package labrpc --package cluster --features cluster/tls --lib --test real tls
	cargo clippy --package labrpc --package cluster --features cluster/tls --all-targets -- -D warnings

smaller:
	cargo test --workspace --test shrink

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

package:
	tests/course/package

# The installed `lab` is a package outside of the workspace.
check: check-starter
.PHONY: check-starter
check-starter:
	cargo fmt --manifest-path tests/starter/Cargo.toml --check
	CARGO_TARGET_DIR=target/raftlab cargo clippy --locked --manifest-path tests/starter/Cargo.toml -- -D warnings
