name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 65
    container: # as root on Debian, .ci/run installs what it needs besides Python, Java and Maven
      image: golang:1.27
      options: --init # reaps the brokers and workers that tests kill
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # older releases are built from the history
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v7 # takes the version from .python-version
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: "25"
      - name: Set up Maven # GitHub has no action for Maven, so Debian's older Maven downloads the new one.
        run: |
          apt-get update && apt-get install -y --no-install-recommends maven
          mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:unpack \
            -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=/opt -DmarkersDirectory=/opt
          echo /opt/apache-maven-3.10.3/bin >> "$GITHUB_PATH"
      - run: .ci/run
