# A signer's policy keeps its own evidence beside a default deny that has a condition
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: image policy, name: signed-too, images: [stranger.example.com/shell:*], checks: [{signedBy: [second]}]}
    - {kind: default deny, name: default-deny, ifAny: {has: shop}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: sign, image: stranger.example.com/shell@b1, by: second}
  - {do: tag, image: stranger.example.com/shell:1.0, build: b1}
  - {do: apply, name: w2, kind: Deployment, containers: [shop.example.com/app@b1, stranger.example.com/shell:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: outage, of: registry, host: shop.example.com}
