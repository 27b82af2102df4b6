# Checked by `make check NAME=lint`. A modest set: each linter finds mistakes, none argues about taste.
version: "2"

run:
  build-tags: [sqlite, secure, failpoints, postgres]

linters:
  default: none
  enable:
    - bodyclose
    - copyloopvar
    - errcheck
    - errorlint
    - forbidigo
    - govet
    - ineffassign
    - misspell
    - nilerr
    - revive
    - staticcheck
    - unconvert
    - unused
    - usestdlibvars
    - wastedassign
  settings:
    errcheck:
      exclude-functions:
        # Results and messages go to a writer whose failure nobody could be told of.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    forbidigo:
      forbid:
        - pattern: ^sr\.HardDelete$
          msg: in Apicurio 3.0.9, a permanent delete can destroy schemas that other clients are registering
    misspell:
      # The prose is British English; Go's own words (serialize, color) stand in the code.
      mode: restricted
    revive:
      rules:
        - name: exported
          arguments: [disableStutteringCheck]
        - name: package-comments
        - name: error-strings
        - name: error-naming
        - name: errorf
        - name: receiver-naming
        - name: context-as-argument
        - name: context-keys-type
        - name: increment-decrement
        - name: indent-error-flow
        - name: superfluous-else
        - name: range
        - name: redefines-builtin-id
        - name: time-naming
        - name: unreachable-code
        - name: waitgroup-by-value
    staticcheck:
      checks: [all, -QF*, -ST1000, -ST1003, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    generated: strict
    rules:
      # What was only read may fail to close unheard.
      - linters: [errcheck]
        source: "defer .*\\.Close\\(\\)"
      # A test's clean-up may fail unheard, and it knows the very error that it looks at.
      - path: _test\.go
        linters: [bodyclose, errcheck, errorlint]

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
