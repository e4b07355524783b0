# Grades each push on Linux and shows the report card on the workflow's summary page.
#
# Failing tests do not fail the workflow, because most parts are unfinished for most of the course. It fails only if
# your code does not compile or a part listed in FINISHED fails. `lab starter --update` keeps your edits to this file.
name: labs

on:
  push:
  workflow_dispatch:
    inputs:
      system:
        description: The operating system to run on
        type: choice
        options: [ubuntu-latest, macos-latest, windows-latest]

env:
  FINISHED: "" # The parts that must pass, such as "2a 2b".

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
      - uses: actions/checkout@v7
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
