# a written digest is hidden beside the same name that mutate has pinned, as the limit says
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/app:*], checks: [{signedBy: [release]}], every: {has: version}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0, shop.example.com/app:1.0@b1]}
  - {do: deploy}
  - {do: sync}
