# Runs `.ci/run thorough` once a week. A change waits only for the stages that its files need.
name: thorough

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  thorough:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # .ci/run installs Debian's packages, which requires root. The debugger tests trace a process.
    container:
      image: rust:1-bookworm
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/share/dotnet:/unused/dotnet
    steps:
      # The stages need more disk space than the 14 GB that GitHub guarantees; see tests/docs/architecture.md.
      - name: Free disk space by removing the runner's unused SDKs
        if: runner.environment == 'github-hosted'
        run: |
          rm -rf /unused/android/* /unused/dotnet/*
          df -h .
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The upgrade check builds an earlier release from the history.
      - uses: actions/setup-node@v7
        with:
          node-version-file: .node-version
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Let git use the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run thorough
