# make lint runs errcheck, errorlint and gocognit only on newer lines, and the other linters on all code.
version: "2"
linters:
  default: none
  enable: [errcheck, errorlint, gocognit, govet, staticcheck, unused]
  settings:
    gocognit:
      min-complexity: 30
    staticcheck: # the defaults of staticcheck itself
      checks: [all, -QF*, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -ST1023]
  exclusions:
    presets: [std-error-handling] # such as the error of Close or of Fprintln
issues:
  max-issues-per-linter: 0
  max-same-issues: 0
