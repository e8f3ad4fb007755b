# the audit evaluates an operator's tag that an extractor would lose by its digest
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], extracts: {has: version}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b2}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
