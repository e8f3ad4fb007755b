# a rewrite takes no image out of a policy that selects a Pod by its generated name
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], ifNamed: {startsWith: w1-}}
    - {kind: rewrite, name: use-cache}
steps:
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app@b1]}
