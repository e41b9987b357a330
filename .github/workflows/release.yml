# Tests a tag such as v0.4.0, builds its artefacts, and attaches them to a draft release.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  # Includes the upgrade tests.
  tests:
    uses: ./.github/workflows/ci.yml

  server:
    needs: tests
    runs-on: ${{ matrix.runner }}
    # The binaries need this image's glibc (2.35) or a newer one, as docs/operating/install.md states.
    container: ubuntu:22.04
    timeout-minutes: 120
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - name: Install the toolchain
        run: |
          apt-get update
          DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends build-essential ca-certificates curl git
          curl --proto '=https' --tlsv1.2 --silent --show-error --fail --output /tmp/rustup.sh https://sh.rustup.rs
          sh /tmp/rustup.sh -y --profile minimal --component llvm-tools --no-modify-path
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag names the crate's version
        run: grep --line-regexp --fixed-strings "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - name: Build and package
        # Git rejects the checkout in a container, because another user owns it.
        run: |
          program="$(ENGAGE_COMMIT="$(printf %.12s "$GITHUB_SHA")" packaging/pgo)"
          mkdir artefacts
          packaging/deb "$program" artefacts
          tar -czf "artefacts/engage-${GITHUB_REF_NAME#v}-$(uname -m)-linux.tar.gz" LICENSE README.md -C "$(dirname "$program")" engage
      - uses: actions/upload-artifact@v4
        with:
          name: package-server-${{ matrix.runner }}
          path: artefacts

  clients:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 22
      - name: Package
        run: |
          mkdir artefacts
          for client in js react-native; do
            (cd "clients/$client" && npm ci && npm pack --pack-destination ../../artefacts)
          done
          helm package packaging/helm/engage --destination artefacts
      - uses: actions/upload-artifact@v4
        with:
          name: package-clients
          path: artefacts

  draft:
    needs: [server, clients]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          # Leaves out the binaries of earlier releases, which the tests upload.
          pattern: package-*
          merge-multiple: true
      - run: sha256sum -- * >../SHA256SUMS && mv ../SHA256SUMS .
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See docs/changelog.md." -- *
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
