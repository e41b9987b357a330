# Tests a tag such as v0.4.0, builds its artefacts, attaches them to a draft release, and pushes the image.
#
# Set the repository variable IMAGE to the image's name, as <registry>/<owner>/engage. For a registry other than
# GitHub's, also set the variable REGISTRY_USER and the secret REGISTRY_PASSWORD.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

env:
  # The version with which ci.yml tests the code.
  RUSTUP_TOOLCHAIN: "1.100.1"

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
          sh /tmp/rustup.sh -y --default-toolchain "$RUSTUP_TOOLCHAIN" --profile minimal --component llvm-tools --no-modify-path
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - uses: actions/checkout@v7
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
      - uses: actions/upload-artifact@v7
        with:
          name: package-server-${{ matrix.runner }}
          path: artefacts

  clients:
    needs: tests
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Package
        run: |
          mkdir artefacts
          for client in js react-native; do
            (cd "clients/$client" && npm ci && npm pack --pack-destination ../../artefacts)
          done
          helm package packaging/helm/engage --destination artefacts
      - uses: actions/upload-artifact@v7
        with:
          name: package-clients
          path: artefacts

  image:
    needs: server
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: package-server-${{ matrix.runner }}
          path: artefacts/package
      # The folder replaces the Dockerfile's build stage, so the image has the same binary as the Debian package.
      - run: docker build --build-context build=artefacts --tag "engage:$(dpkg --print-architecture)" .
      - run: docker run --rm "engage:$(dpkg --print-architecture)" --version
      - run: docker save --output "$(dpkg --print-architecture).tar" engage
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ matrix.runner }}
          path: "*.tar"

  push-image:
    needs: [image, draft]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      packages: write
    env:
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: image-*
          merge-multiple: true
      - name: Log in
        run: |
          : "${IMAGE:?set this repository variable to <registry>/<owner>/engage, and run the job again}"
          docker login "${IMAGE%%/*}" --username "$REGISTRY_USER" --password-stdin <<<"$REGISTRY_PASSWORD"
        env:
          REGISTRY_USER: ${{ vars.REGISTRY_USER || github.actor }}
          REGISTRY_PASSWORD: ${{ !vars.REGISTRY_USER && github.token || secrets.REGISTRY_PASSWORD }}
      - name: Push
        run: |
          tag="$IMAGE:${GITHUB_REF_NAME#v}"
          for architecture in amd64 arm64; do
            docker load --input "$architecture.tar"
            docker tag "engage:$architecture" "$tag-$architecture"
            docker push "$tag-$architecture"
          done
          docker buildx imagetools create --tag "$tag" "$tag-amd64" "$tag-arm64"

  draft:
    needs: [server, clients]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          # Leaves out the binary of 0.8.0, which the tests upload.
          pattern: package-*
          merge-multiple: true
      - run: sha256sum -- * >../SHA256SUMS && mv ../SHA256SUMS .
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See docs/changelog.md.${IMAGE:+ The image is $IMAGE:${GITHUB_REF_NAME#v}.}" -- *
        env:
          IMAGE: ${{ vars.IMAGE }}
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
