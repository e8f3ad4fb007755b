# kubectl debug runs a signed tag that an older Pod has as an image volume
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: default deny, name: default-deny}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w2, kind: Job, containers: [shop.example.com/app:1.0@b1], volume: shop.example.com/app:1.0}
  - {do: deploy}
  - {do: sync}
  - {do: debug, name: w2, image: shop.example.com/app:1.0}
