# the audit evaluates a template's tag that an extractor would lose by its digest
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/app:*], checks: [{signedBy: [second]}], extracts: {has: version}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w2, kind: Deployment, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
