# Calls .ci/run for the other workflows. It passes actionlint, but has never run.
name: Run
on:
  workflow_call:
    inputs:
      parts:
        type: string
        default: ""
      keep-packages:
        type: boolean
        default: false
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    container:
      image: rust:1.100-bookworm
      # For loop devices, mount namespaces and systemd-nspawn. Without an init, killed servers would stay as zombies.
      options: --privileged --init --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the release check builds earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory '*' && rustup component add clippy rustfmt
      - run: .ci/run ${PARTS:+"$PARTS"}
        shell: bash
        env:
          PARTS: ${{ inputs.parts }}
      - name: Collect the packages in one folder, as SHA256SUMS names them
        if: inputs.keep-packages
        run: install -D -m 644 target/package/SHA256SUMS target/package/{.,arm64,kafka}/*.{deb,rpm} -t target/downloads
        shell: bash
      - uses: actions/upload-artifact@v6
        if: inputs.keep-packages
        with:
          name: packages
          path: target/downloads
          if-no-files-found: error
