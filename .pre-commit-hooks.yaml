# Hooks for https://pre-commit.com. They run the gatehouse in PATH, because building it takes minutes.
#
# Each hook checks the paths in its args as a whole: a changed file can break one that has not changed.
# It runs for every commit, because pre-commit does not count a deleted file as a change.
- id: gatehouse-preflight
  name: gatehouse preflight
  description: Check whether one cluster will admit the files, directories and kustomizations in args, and their pods.
  entry: gatehouse preflight
  language: system
  pass_filenames: false
  always_run: true
- id: gatehouse-policy-test
  name: gatehouse policy test
  description: Test the admission policies in args.
  entry: gatehouse policy test
  language: system
  pass_filenames: false
  always_run: true
- id: gatehouse-crd-test
  name: gatehouse crd test
  description: Test the CustomResourceDefinitions in args.
  entry: gatehouse crd test
  language: system
  pass_filenames: false
  always_run: true
