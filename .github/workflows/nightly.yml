name: Nightly

on:
  schedule:
    - cron: '23 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    uses: ./.github/workflows/packages.yml

  long:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        # The upgrade tests build earlier versions from the history.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/linux
      - run: npm run build
      - run: sudo env "PATH=$PATH" npm run test:install -- --long
      # The tests install them on Debian 12, which lacks the libraries that Ubuntu's compiler would need.
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with: { name: packages, path: dist-packages }
      - run: sudo env "PATH=$PATH" CI=true "STELLWERK_PACKAGES=$PWD/dist-packages" npm run test:long
      - if: ${{ !cancelled() }}
        run: sudo env "PATH=$PATH" CI=true STELLWERK_OFFICIAL_IMAGES=1 npm test -- deploy/official-images
