# kubectl debug is checked by policies that name only Pods, and is not stopped by an older Pod's failure
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], leavesOut: debug}
    - {kind: rule, name: rule, every: {has: latest, isNegated: true, ignoresDigest: true}, readsDebug: true}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: tag, image: shop.example.com/app:latest, build: b1}
  - {do: tag, image: shop.example.com/app:2.0, build: b2}
  - {do: apply, name: w1, kind: Pod, containers: [shop.example.com/app:latest]}
  - {do: deploy}
  - {do: sync}
  - {do: debug, name: w1, image: shop.example.com/app:1.0}
  - {do: debug, name: w1, image: shop.example.com/app:latest}
  - {do: debug, name: w1, image: shop.example.com/app:2.0}
