name: Prepare Ubuntu
description: Installs Node.js and GCC, and lets the tests create containers.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
      with:
        # The package tests run the version in the packages.
        node-version: 26
        cache: npm
    # For the programs that `npm run test:install` takes from conda-forge.
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
    - run: sudo env "PATH=$PATH" scripts/install-gcc.sh
      shell: bash
    # Ubuntu allows them only to programs with an AppArmor profile, and a checkout has none.
    - name: Allow user namespaces
      run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      shell: bash
    - name: Let root and the users of the tests work in the checkout
      run: |
        chmod o+x "$HOME"
        sudo git config --system --add safe.directory '*'
      shell: bash
