name: Packages

on:
  workflow_call:

permissions:
  contents: read

jobs:
  # Only the C library of Debian 12 gives packages for all supported systems.
  packages:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false, fetch-depth: 0 }
      - run: scripts/release/install-tools.sh
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: scripts/install-gcc.sh
      - run: npm run package -- --fast --arch amd64 --arch arm64
      # The story of the core installs the last release, and upgrades from it.
      - env: { RELEASED: a52e5a6a0be984d02377dbf17f821bf4a8897781 }
        run: |
          git config --global --add safe.directory "$PWD"
          for arch in amd64 arm64; do
            node scripts/build-released.mjs --deb --arch "$arch" "$RELEASED" "dist-packages/released/$RELEASED-$arch"
          done
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: dist-packages
          if-no-files-found: error
          compression-level: 0
          retention-days: 3
