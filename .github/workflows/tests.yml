# Runs the two commands of the README on the newest and the oldest supported Rust, the lints and the upgrade check.
# The job on beta Rust warns of a coming release, and cannot fail the workflow.
name: tests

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

jobs:
  readme:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    continue-on-error: ${{ matrix.rust == 'beta' }}
    strategy:
      fail-fast: false
      matrix:
        rust: [stable, "1.100", beta]
    steps:
      - uses: actions/checkout@v7
      - name: Install Rust
        run: rustup toolchain install ${{ matrix.rust }} --profile minimal --no-self-update && rustup default ${{ matrix.rust }}
      - uses: Swatinem/rust-cache@v2
      - run: cargo lab run 2a 2b 2c 2d
      - run: cargo test --workspace --no-fail-fast

  checks:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        stage: [lints, upgrade]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The upgrade check builds an earlier release from the history.
      - name: Install Rust
        run: rustup toolchain install stable --no-self-update && rustup default stable
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.stage }}
      - uses: actions/setup-node@v7
        if: matrix.stage == 'lints'
        with:
          node-version-file: .node-version
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.stage == 'lints'
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}
