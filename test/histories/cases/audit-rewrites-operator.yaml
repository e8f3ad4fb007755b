# the audit rewrites an operator's next Pod
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*, cache.example.com/*], checks: [{signedBy: [release]}]}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: docker.io/library/agent:1.0, build: b2}
  - {do: copy, image: shop.example.com/app:1.0}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: edit, put: [{kind: rewrite, name: cache}]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
