# the audit evaluates an operator's image that a validation checks only by its tag
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], checksOnly: {has: version}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b2}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
