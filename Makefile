# Short names for the commands of the README. Each of them is one cargo command.

# A goal is a part if the workspace has that part. For a goal that begins with a digit, the tests say which parts there are.
KNOWN := $(shell sed -n 's/^ *Part { name: "\([a-z0-9]*\)".*/\1/p' tests/src/parts.rs)
PARTS := $(filter $(KNOWN) $(shell echo $(KNOWN) | tr a-z A-Z) 1% 2% 3% 4% 5% 6% 7% 8% 9%,$(MAKECMDGOALS))

.PHONY: help lab test check real $(PARTS)

help:
	@echo "make 2a     run one part's tests with cargo test (cargo lab list shows the parts)"
	@echo "make lab    grade all parts with many seeds and print a report card"
	@echo "make test   test every crate, skipping the slow tests"
	@echo "make check  check formatting, lints and documentation"
	@echo "make real   run the first part on OS threads, in real time"

$(PARTS):
	cargo test $(shell echo $@ | tr A-Z a-z)

lab:
	cargo lab run

test:
	cargo test --workspace --no-fail-fast

check:
	cargo fmt --all --check
	CARGO_BUILD_WARNINGS=deny cargo clippy --workspace --all-targets
	CARGO_BUILD_WARNINGS=deny cargo doc --workspace --no-deps --document-private-items

real:
	cargo lab run "$$(cargo lab list | awk 'NR == 1 { print $$1 }')" --real

# Where the solution is: more targets, for its maintainers.
-include tests/tools/audit/targets.mk
