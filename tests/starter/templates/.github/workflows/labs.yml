# Grades each push on Linux, and shows the report card on the summary page of the workflow's run.
#
# A test that fails does not make the workflow red, since most parts are unsolved for most of a course. Code that does
# not compile does, and so does a part that you have listed in FINISHED. `lab starter --update` keeps your edits.
name: labs

on:
  push:
  workflow_dispatch:
    inputs:
      system:
        description: The system to run on
        type: choice
        options: [ubuntu-latest, macos-latest, windows-latest]

env:
  FINISHED: "" # The parts that have to pass, such as "2a 2b".

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}-${{ inputs.system }}
  cancel-in-progress: true

defaults:
  run:
    shell: bash

jobs:
  grade:
    runs-on: ${{ inputs.system || 'ubuntu-latest' }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - name: Install Rust
        run: rustup toolchain install stable --profile minimal --no-self-update && rustup default stable
      - name: Build
        run: cargo build --package tests --bin lab
      - name: Grade all parts
        run: |
          cargo lab run --seeds 5 2>&1 | tee report.txt || true
          { echo '~~~~~~text'; head -n 300 report.txt; echo '~~~~~~'; } >>"$GITHUB_STEP_SUMMARY"
          grep -q '^total' report.txt
      - name: Check the finished parts
        if: env.FINISHED != ''
        run: |
          read -ra parts <<<"$FINISHED"
          cargo lab run "${parts[@]}"
