# The forecast sees a sidecar's tag, even if it was pinned to the image of the template
files:
  config: {list: digests}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0@b1], sidecar: shop.example.com/app:1.0}
  - {do: refresh}
  - {do: audit}
