# Short names for the commands of the README. Each of them is one cargo command.

PARTS := 2a 2b 2c 2d 2e 3a 3b
CAPITALS := $(shell echo $(PARTS) | tr a-z A-Z)

.PHONY: help lab test check real $(PARTS) $(CAPITALS)

help:
	@echo "make 2a     the tests of a part, as cargo runs them: $(PARTS)"
	@echo "make lab    all graded parts, many seeds, a report card"
	@echo "make test   everything that has a test"
	@echo "make check  format, lints and docs"
	@echo "make real   part $(firstword $(PARTS)) on OS threads, in real time"

$(PARTS):
	cargo test $@

$(CAPITALS):
	cargo test $(shell echo $@ | tr A-Z a-z)

lab:
	cargo lab run

test:
	cargo test --workspace --no-fail-fast

check:
	cargo fmt --all --check
	cargo clippy --workspace --all-targets -- -D warnings
	RUSTDOCFLAGS="-D warnings" cargo doc --workspace --no-deps --document-private-items

real:
	cargo lab run $(firstword $(PARTS)) --real

# Where the solution is: more targets, for its maintainers.
-include tests/course/targets.mk
