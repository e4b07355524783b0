# Runs the labs on GitHub's three systems, and compares the hashes of their runs.
name: systems

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  labs:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - name: Install Rust
        run: rustup toolchain install stable --profile minimal --no-self-update && rustup default stable
      - name: Run all graded parts, each seed twice
        run: cargo lab run --seeds 2 --check-determinism
      - name: Run a part through cargo test
        run: cargo test --locked 2a
      - name: Note the hashes
        run: |
          cargo lab run 2a 2b 2c 2d --seeds 2 --json >runs.ndjson
          jq -r 'select(.hash) | [.test, .seed, .hash] | join(" ")' runs.ndjson | tr -d '\r' >hashes.txt
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.os }}
          path: hashes.txt
      - name: Plant a bug, and look for its report
        run: |
          perl -pi -e 's|len\(\) / 2 \+ 1|len() / 2|' raft/src/quorum.rs
          if cargo test --locked 2a >report.txt; then exit 1; fi
          git checkout raft/src/quorum.rs
          cat report.txt
          grep -q '^error.too-few-votes.' report.txt
          grep -q '= again: .*cargo test ' report.txt
      - name: Plant a panic and an endless loop, whose lines come from stack traces
        if: runner.os != 'Windows'
        run: |
          plant() {
            perl -pi -e "s|(fn run_elections\(.*)|\$1 planted();|" raft/src/election.rs
            echo "#[inline(never)] fn planted() { labsim::elapsed();" >>raft/src/election.rs
            echo "$1 }" >>raft/src/election.rs
            line=$(grep -c '' raft/src/election.rs)
            if cargo lab run initial_election_2a --seeds 1 --no-shrink --verbose >report.txt; then exit 1; fi
            git checkout raft/src/election.rs
            cat report.txt
            grep -q -- "--> raft/src/election.rs:$line" report.txt
            grep -q 'run_elections at raft/src/election.rs:' report.txt
          }
          plant 'if std::hint::black_box(true) { panic!("on purpose") }'
          plant 'while std::hint::black_box(true) {}'
      - name: Make a starter, whose tests say where to begin
        run: |
          cargo lab starter ../starter --parts 2a
          cd ../starter
          cargo lab run 2a --seeds 1 >report.txt || true
          cat report.txt
          grep -q raft/docs/2a.md report.txt

  hashes:
    needs: labs
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/download-artifact@v8
      - name: Compare the hashes with those of Linux
        run: |
          test -s ubuntu-latest/hashes.txt
          diff <(sort ubuntu-latest/hashes.txt) <(sort macos-latest/hashes.txt)
          diff <(sort ubuntu-latest/hashes.txt) <(sort windows-latest/hashes.txt)
