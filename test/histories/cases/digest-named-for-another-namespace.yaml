# An exempt tag stays as written if only an exception for another namespace names its digest
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: exception, name: by-name, policies: [signed], namespace: shop, ifEvery: {has: b1}}
    - {kind: exception, name: by-object, policies: [signed]}
steps:
  - {do: tag, image: shop.example.com/app:latest, build: b1}
  - {do: apply, name: w2, kind: Pod, containers: [stranger.example.com/shell:1.0], inLab: true}
  - {do: deploy}
  - {do: sync}
  - {do: debug, name: w2, image: shop.EXAMPLE.com/app:latest}
  - {do: apply, name: w3, kind: Pod, containers: [shop.example.com/app:latest], inLab: true}
  - {do: apply, name: w4, kind: Pod, containers: [shop.example.com/app:latest]}
