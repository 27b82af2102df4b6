name: Night

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    container: golang:1.27
    outputs:
      list: ${{ steps.parts.outputs.list }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: parts
        run: |
          list=$(go run -buildvcs=false ./internal/tools/ci -parts)
          echo "list=$list" >> "$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part.name }}
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.list) }}
    continue-on-error: ${{ matrix.part.byChance }} # only fixed seeds fail the build
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container: # as root on Debian, .ci/run installs what it needs besides Python, Java and Maven
      image: golang:1.27
      options: --init # reaps the brokers and workers that tests kill
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the last release is built from the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: ./.github/actions/toolchains
      - if: matrix.part.name == 'kubernetes' # Debian has no API server, so this check takes one from conda-forge
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run --part "$NAME"
        env:
          NAME: ${{ matrix.part.name }}
