# a what-if that removes a rewrite does not vouch for an operator's image
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*, cache.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: rewrite, name: cache}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: docker.io/library/agent:1.0, build: b2}
  - {do: copy, image: shop.example.com/app:1.0, withSignatures: true}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: unsign, image: shop.example.com/app@b1, by: release}
  - {do: edit, remove: [cache]}
  - {do: what-if}
  - {do: deploy}
  - {do: sync}
