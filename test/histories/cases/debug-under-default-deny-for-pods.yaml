# kubectl debug cannot add a stranger's image past a default-deny policy that names only Pods
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], leavesOut: debug}
    - {kind: default deny, name: default-deny, leavesOut: debug}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: tag, image: stranger.example.com/shell:latest, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Pod, containers: [shop.example.com/app:1.0]}
  - {do: debug, name: w1, image: shop.example.com/app:1.0}
  - {do: debug, name: w1, image: stranger.example.com/shell:latest}
