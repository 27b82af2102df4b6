# Posts the report of review.yaml, also for pull requests from forks. This can write, so it runs only
# the files of the default branch, and takes the report as text.
name: Comment

on:
  workflow_run:
    workflows: [Review]
    types: [completed]

permissions:
  actions: read
  contents: read
  pull-requests: write

concurrency:
  group: comment-${{ github.event.workflow_run.head_repository.id }}-${{ github.event.workflow_run.head_branch }}

jobs:
  comment:
    if: github.event.workflow_run.event == 'pull_request' && github.event.workflow_run.conclusion != 'cancelled'
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/download-artifact@v8
        continue-on-error: true # the comment then says that there is no report
        with:
          name: comment
          path: ${{ runner.temp }}/report # outside the checkout, so that it replaces no file
          run-id: ${{ github.event.workflow_run.id }}
          github-token: ${{ github.token }}
      - name: Comment
        env:
          COMMENT_TOKEN: ${{ github.token }}
        run: go run ci/comment.go github "$RUNNER_TEMP/report/comment.md"
