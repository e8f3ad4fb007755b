# a trial's digest does not satisfy a policy that wants the author's
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}], eachPlatform: true, digests: by the author}
steps:
  - {do: sign, image: shop.example.com/app@index-amd64, by: release}
  - {do: sign, image: shop.example.com/app@index-arm64, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: index}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w2, kind: Deployment, containers: [shop.example.com/app:1.0]}
change:
  of: trial
  add: {kind: image policy, name: further, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
