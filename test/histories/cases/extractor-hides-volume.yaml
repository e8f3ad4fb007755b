# an extractor that reads names leaves an image volume to be pinned
files:
  config: {}
  documents:
    - {kind: rule, name: rule}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b2}
  - {do: tag, image: shop.example.com/app:latest, build: b1}
  - {do: apply, name: w2, kind: Database, containers: [shop.example.com/app:1.0@b1], volume: shop.example.com/app:1.0, sidecar: shop.example.com/app, isStrict: true}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], extracts: {has: version, isNegated: true}}]}
  - {do: deploy}
