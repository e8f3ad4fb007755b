# A verdict depends on files that a commit does not touch, and on those that it deletes, which
# pre-commit never lists. So the hooks always run, on the paths in `args`. With `--render` there,
# a changed template, values file, patch or base counts too. See docs/guides/scan-in-ci.md.
- id: countersign-scan
  name: countersign scan
  description: Check Kubernetes manifests against admission policies.
  entry: countersign scan
  language: node
  pass_filenames: false
  always_run: true
  stages: [pre-commit, pre-merge-commit, manual]
  minimum_pre_commit_version: 3.2.0

- id: countersign-fix
  name: countersign scan --fix
  description: Check Kubernetes manifests against admission policies, and fix what is certain.
  entry: countersign scan --fix
  language: node
  pass_filenames: false
  always_run: true
  stages: [pre-commit, manual]
  minimum_pre_commit_version: 3.2.0
