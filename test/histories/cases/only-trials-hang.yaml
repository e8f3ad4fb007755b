# with the verified list, trials alone leave a Pod the time to come back
files:
  config: {list: digests}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [second]}], isOnTrial: true}
steps:
  - {do: apply, name: w1, kind: Job, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
change:
  of: trial
  add: {kind: image policy, name: further, images: [shop.example.com/app:*], checks: [{signedBy: [thief]}], timeoutSeconds: 25}
