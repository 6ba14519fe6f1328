# Pushing the tag vVERSION makes a release: see "Release" in CONTRIBUTING.md.
name: release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  gate:
    uses: ./.github/workflows/ci.yml

  package:
    needs: gate
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - name: Check the tag
        run: |
          version=$(node -p 'require("./package.json").version')
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::the tag is $GITHUB_REF_NAME, but package.json has version $version"
            exit 1
          fi
      - name: Write the release notes
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { wanted = $2 == version; next } wanted' CHANGELOG.md >notes.md
          if ! grep -q . notes.md; then
            echo "::error::CHANGELOG.md has no section '## ${GITHUB_REF_NAME#v}'"
            exit 1
          fi
      - name: Package
        run: |
          npm ci --no-audit --no-fund
          npm run package -- --repository "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - name: Compare Node.js with the builds of nodejs.org
        run: |
          for folder in node_modules/.cache/node/node-v*; do
            name=${folder##*/}
            version=$(cut -d - -f 2 <<<"$name")
            curl -fsSL "https://nodejs.org/dist/$version/$name.tar.gz" | tar -xzOf - "$name/bin/node" | cmp - "$folder/bin/node"
          done
      - uses: actions/upload-artifact@v6
        with:
          name: packaged
          path: |
            release/
            notes.md

  # Each executable runs on its own platform before anything is published.
  try:
    needs: package
    strategy:
      matrix:
        include:
          - { target: linux-x64, runner: ubuntu-latest }
          - { target: linux-arm64, runner: ubuntu-24.04-arm }
          - { target: darwin-arm64, runner: macos-latest }
    runs-on: ${{ matrix.runner }}
    env:
      EXECUTABLE: release/runbook-${{ matrix.target }}
    steps:
      - uses: actions/download-artifact@v7
        with: { name: packaged }
      - name: Sign for macOS
        if: runner.os == 'macOS'
        run: codesign --force --sign - "$EXECUTABLE"
      - name: Run the executable
        run: |
          chmod +x "$EXECUTABLE"
          expected="${GITHUB_REF_NAME#v} (${GITHUB_SHA:0:12})"
          found=$("$EXECUTABLE" --version)
          if [ "$found" != "$expected" ]; then
            echo "::error::$EXECUTABLE is $found, expected $expected"
            exit 1
          fi
          "$EXECUTABLE" demo
      - uses: actions/upload-artifact@v6
        with:
          name: tried-${{ matrix.target }}
          path: ${{ env.EXECUTABLE }}

  publish:
    needs: try
    runs-on: ubuntu-latest
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v7
        with: { name: packaged }
      - uses: actions/download-artifact@v7
        with: { pattern: 'tried-*', merge-multiple: true, path: release }
      - uses: actions/setup-node@v5
        with: { node-version: 26, registry-url: 'https://registry.npmjs.org' }
      # The signature for macOS has changed that executable.
      - name: Write the checksums
        run: |
          cd release
          rm SHA256SUMS
          sha256sum -- * >../SHA256SUMS
          mv ../SHA256SUMS .
      - name: Sign the files
        uses: actions/attest-build-provenance@v3
        with: { subject-path: 'release/*' }
      # The release comes first, since the playbooks in the npm package name its schemas. A repeated job keeps it.
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then exit; fi
          flags=(--verify-tag --title "$GITHUB_REF_NAME" --notes-file notes.md)
          if [[ $GITHUB_REF_NAME == *-* ]]; then flags+=(--prerelease); fi
          gh release create "$GITHUB_REF_NAME" "${flags[@]}" release/*
      - name: Publish to npm
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
        run: |
          if [[ $GITHUB_REF_NAME == *-* ]]; then channel=next; else channel=latest; fi
          npm publish "./release/runbook-${GITHUB_REF_NAME#v}.tgz" --provenance --access public --tag "$channel"
