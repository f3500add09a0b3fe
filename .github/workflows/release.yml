# docs/internals/releases.md describes the variable, the secret and the environment that this needs.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  # Includes the whole of test:system, of which .ci/run selects only a part.
  test:
    uses: ./.github/workflows/test.yml

  # Only the C library of Debian 12 gives packages for all supported systems.
  build:
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false, fetch-depth: 0 }
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/release/install-tools.sh
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: scripts/install-gcc.sh
      - name: Build
        env:
          KEY: ${{ vars.RELEASE_PUBLIC_KEY }}
          URL: ${{ github.server_url }}/${{ github.repository }}/releases/download/v{version}
        run: |
          printf '%s\n' "${KEY:?set the variable RELEASE_PUBLIC_KEY of the repository}" > "$RUNNER_TEMP/key.pub"
          npm run release -- build --tag "$GITHUB_REF_NAME" --url "$URL" --key "$RUNNER_TEMP/key.pub"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: release
          path: dist-packages/release
          if-no-files-found: error
          compression-level: 0

  # A job of its own, so that no npm package runs on the machine that has the private key.
  publish:
    needs: [test, build]
    runs-on: ubuntu-24.04
    environment: release
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: release, path: dist-packages/release }
      - name: Sign
        env:
          KEY: ${{ secrets.RELEASE_PRIVATE_KEY }}
        run: |
          umask 077
          printf '%s\n' "${KEY:?set the secret RELEASE_PRIVATE_KEY of the environment release}" > "$RUNNER_TEMP/key"
          npm run release -- sign --key "$RUNNER_TEMP/key"
          rm "$RUNNER_TEMP/key"
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        working-directory: dist-packages/release
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" --notes-file NOTES.md ./*
