# Looks for vulnerable and yanked dependencies. This workflow passes actionlint, but has never run.
name: Advisories
on:
  push:
    paths: [Cargo.lock, deny.toml]
  schedule:
    - cron: "43 3 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command: check advisories
