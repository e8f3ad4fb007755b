# The forecast allows for an operator that sends one tag and one digest, if a policy tests names
files:
  config: {list: digests}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], checksOnly: {has: version, isNegated: true}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0, shop.example.com/app:1.0@b1]}
  - {do: refresh}
  - {do: audit}
