# The audit shows a validation a written digest, even if another container keeps the same tag bare
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], digests: not needed, checksOnly: {has: b2}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0, shop.example.com/app:1.0@b2]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
