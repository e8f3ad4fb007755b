# an exception of the published bundle ends when the deployed config leaves its namespace out
files:
  config: {hasBundle: true}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: exception, name: skip, policies: [signed]}
steps:
  - {do: publish}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0@b2]}
  - {do: edit, config: {hasBundle: true, exceptionsFrom: lab}}
  - {do: deploy}
