# An update of an older Pod may be refused for an image that it leaves, and that no rewrite has reached
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [cache.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: default deny, name: default-deny}
    - {kind: rewrite, name: use-cache}
steps:
  - {do: sign, image: shop.example.com/app@b2, by: second}
  - {do: tag, image: shop.example.com/app:latest, build: b2}
  - {do: copy, image: shop.example.com/app:latest, withSignatures: true}
  - {do: apply, name: w2, kind: Deployment, containers: [stranger.example.com/shell:1.0, shop.example.com/app]}
  - {do: deploy}
  - {do: sync}
  - {do: set image, name: w2, image: shop.example.com/app:latest}
