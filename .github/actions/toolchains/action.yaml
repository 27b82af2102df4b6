name: Toolchains
description: Installs the Python, Java and Maven that the checks need, because Debian's are too old.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v7 # takes the version from .python-version
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: "25"
    - name: Set up Maven # GitHub has no action for Maven, so Debian's older Maven downloads the new one.
      shell: bash
      env:
        VERSION: 3.10.3
      run: |
        apt-get update && apt-get install -y --no-install-recommends maven
        mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.11.0:unpack \
          "-Dartifact=org.apache.maven:apache-maven:$VERSION:tar.gz:bin" -DoutputDirectory=/opt -DmarkersDirectory=/opt
        echo "/opt/apache-maven-$VERSION/bin" >> "$GITHUB_PATH"
