# a Pod gets 503 until the sync applies a new selector that the functions cannot decide
files:
  config: {}
  documents:
    - {kind: rule, name: rule, every: {has: b1, isNegated: true}}
steps:
  - {do: apply, name: w1, kind: CronJob, containers: [stranger.example.com/shell@b2]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: rule, name: rule, every: {has: b1, isNegated: true}, inShop: by label}]}
  - {do: deploy}
