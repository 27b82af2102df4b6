# Checks a merge request, and posts the report.
#
# The comment needs the masked CI/CD variable COMMENT_TOKEN: a project access token with the role
# Reporter and the scope api. Whoever can run a pipeline in this project can read it, so give it no
# higher role. Pipelines that run in forks do not get it; their report is in the log and the artifact.
review:
  image: golang:1.27
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  interruptible: true
  resource_group: review-$CI_MERGE_REQUEST_IID
  variables:
    GIT_DEPTH: "0"
  script:
    - bash ci/install
    - export PATH="$PWD/.aggrun/bin:$PATH"
    - failed=0
    - aggrun vet -f teams/... -f env/staging.yaml -t env=staging || failed=1
    - aggrun vet -f teams/... -f env/production.yaml -t env=production || failed=1
    - aggrun test -f teams/... --schemas schemas || failed=1
    - bash ci/plan "${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}" || failed=1
    - test "$failed" = 0
  after_script:
    - go run ci/comment.go gitlab comment.md
  artifacts:
    when: always
    expose_as: aggrun plan
    paths: [comment.md]
    expire_in: 1 week
