# Runs the stages of .ci/run in parallel.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.stages }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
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
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.stages == 's3 client'
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ matrix.stages }}
      - run: .ci/run ${{ matrix.stages }}
