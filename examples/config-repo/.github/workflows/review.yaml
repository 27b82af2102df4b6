# Checks a pull request. This runs the pull request's own files, so it has no secret and cannot write.
# comment.yaml posts its report.
name: Review

on:
  pull_request:

permissions:
  contents: read

concurrency:
  group: review-${{ github.ref }}
  cancel-in-progress: true

jobs:
  review:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 2 # the merge commit; its first parent is the target branch
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - name: Install aggrun
        run: |
          bash ci/install
          echo "$PWD/.aggrun/bin" >> "$GITHUB_PATH"
      - name: aggrun vet
        run: |
          aggrun vet -f teams/... -f env/staging.yaml -t env=staging --format github
          aggrun vet -f teams/... -f env/production.yaml -t env=production --format github
      - name: aggrun test
        run: aggrun test -f teams/... --schemas schemas --format github
      - name: aggrun plan
        if: ${{ !cancelled() }}
        run: bash ci/plan HEAD^1 github
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: comment
          path: comment.md
          overwrite: true
          retention-days: 1
