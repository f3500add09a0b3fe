name: Test

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/linux
      - run: npm run build
      - run: sudo env "PATH=$PATH" npm run test:install
      - run: npm run check

  quick:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: { persist-credentials: false }
      - uses: ./.github/actions/linux
      - run: npm test

  packages:
    uses: ./.github/workflows/packages.yml

  system:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        shard: [1, 2, 3, 4]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        # The upgrade tests build earlier versions from the history.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/linux
      - run: npm run build
      - run: sudo env "PATH=$PATH" npm run test:install
      # The tests install them on Debian 12, which lacks the libraries that Ubuntu's compiler would need.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: packages, path: dist-packages }
      - run: >-
          sudo env "PATH=$PATH" CI=true "STELLWERK_PACKAGES=$PWD/dist-packages"
          npm run test:system -- --shard=${{ matrix.shard }}/4

  client:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        runner: [macos-latest, windows-latest]
        node: [24, 26]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        # The fixtures of other tests need the file system of Linux.
        with: { persist-credentials: false, sparse-checkout: scripts }
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version: ${{ matrix.node }}
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: packages, path: dist-packages }
      - run: node scripts/check-client.mjs dist-packages
