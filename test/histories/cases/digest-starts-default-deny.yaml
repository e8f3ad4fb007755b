# a signer that selects by labels needs an api login also where only its digest makes default deny apply
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], inShop: by label}
    - {kind: default deny, name: default-deny, ifAny: {has: version, isNegated: true}}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w4, kind: Job, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
