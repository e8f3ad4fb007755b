# a trial whose required could rely on a policy that fails open costs that policy no entry
files:
  config: {list: tags, isPlain: true}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], failsOpen: true}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
change:
  of: trial
  add: {kind: image policy, name: further, images: [shop.example.com/app:*], checks: [{passed: test}]}
