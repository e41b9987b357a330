# Runs the stages of .ci/run in parallel. The release workflow calls this one.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # A newer Rust has new warnings, and any warning fails the stage `clippy`. release.yml names the same version.
  RUSTUP_TOOLCHAIN: "1.100.1"

jobs:
  # Provides the binary of 0.8.0 for the upgrade tests. It is built only if it is not in the cache.
  released:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    env:
      COMMIT: "a4dfb19"
    steps:
      - id: cache
        uses: actions/cache@v6
        with:
          path: engage-${{ env.COMMIT }}
          key: released-ubuntu-24.04-${{ env.COMMIT }}
      - if: steps.cache.outputs.cache-hit != 'true'
        uses: actions/checkout@v7
        with:
          # Git cannot fetch a commit by its short hash.
          fetch-depth: 0
          persist-credentials: false
      - if: steps.cache.outputs.cache-hit != 'true'
        name: Build
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
          git switch --detach "$COMMIT"
          cargo build --release --locked --bin engage
          strip -o "engage-$COMMIT" target/release/engage
      - uses: actions/upload-artifact@v7
        with:
          name: released-binary
          path: engage-${{ env.COMMIT }}
          if-no-files-found: error
          retention-days: 3

  check:
    name: ${{ matrix.stages }}
    needs: released
    # Also runs if the binary is missing, because branch protection counts a skipped job as passed.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        stages: [format lint subsets, clippy rust, s3 client, browser, simulation]
    env:
      # Ubuntu packages Chromium only as a snap.
      CHROMIUM: /usr/bin/google-chrome
      # The cache action saves only this folder.
      CARGO_BUILD_BUILD_DIR: ${{ github.workspace }}/target
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - uses: mamba-org/setup-micromamba@v3
        if: matrix.stages == 's3 client'
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.stages }}
      - uses: actions/download-artifact@v8
        if: contains(matrix.stages, 'rust')
        with:
          name: released-binary
          path: ${{ runner.temp }}/released
      # Artefacts lose their permissions.
      - run: chmod +x "$RUNNER_TEMP"/released/engage-*
        if: contains(matrix.stages, 'rust')
      - run: .ci/run ${{ matrix.stages }}
        env:
          # An upgrade test fails if its binary is not in this folder.
          ENGAGE_RELEASED: ${{ runner.temp }}/released
