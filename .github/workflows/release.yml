# This workflow passes actionlint, but has never run. It publishes nothing.
name: Release check
on:
  push:
    tags: ["v*"]
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release:
    uses: ./.github/workflows/run.yml
    with:
      parts: release
