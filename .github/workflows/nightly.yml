# Searches for faults, and blocks nothing: see test/README.md.
name: nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
    inputs:
      suite:
        description: The name of a suite
        default: sim/lives

permissions:
  contents: read

concurrency:
  group: nightly

jobs:
  suite:
    runs-on: ${{ vars.LAB_RUNNER || 'ubuntu-latest' }}
    timeout-minutes: 360
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --system --add safe.directory '*'
      - run: .ci/install
      - run: npm ci --no-audit --no-fund
      - run: npm run suite "$SUITE"
        env:
          SUITE: ${{ github.event.inputs.suite || 'sim/lives' }}

  # The executables hold all packages of the npm package, and those of team mode.
  audit:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - run: npm ci --no-audit --no-fund
      - run: npm run package -- --target linux-x64
      - run: node scripts/audit.mjs release/sbom-executables.cdx.json
