# The audit gives a template's tag its own digest, not that of a sidecar with the same tag
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}]}
    - {kind: rule, name: rule, every: {has: b1, isNegated: true}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: sign, image: shop.example.com/app@b2, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0], sidecar: shop.example.com/app:1.0@b2}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
