# This workflow passes actionlint, but has never run.
name: Check
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  check:
    uses: ./.github/workflows/run.yml
