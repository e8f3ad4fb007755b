# an operator's Pod is pinned whose generated name a policy selects
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], ifNamed: {startsWith: w1}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
