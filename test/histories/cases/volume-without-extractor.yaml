# Policies without an extractor admit a signed volume, and deny a stranger's and a blocked one
files:
  config: {isPlain: true, list: digests}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: default deny, name: default-deny}
    - {kind: block, name: block, build: b2, repositories: [shop.example.com/app]}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: sign, image: shop.example.com/app@b2, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: tag, image: other.example.com/files:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0], volume: shop.example.com/app:1.0}
  - {do: refresh}
  - {do: apply, name: w2, kind: Database, containers: [shop.example.com/app:1.0@b1], volume: other.example.com/files:1.0}
  - {do: apply, name: w3, kind: Database, containers: [shop.example.com/app:1.0@b1], volume: shop.example.com/app@b2}
  - {do: audit}
