# An update that respells a tag starts its signed build beside an image that is not rewritten
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [docker.io/*], checks: [{signedBy: [release]}]}
    - {kind: rewrite, name: use-cache}
steps:
  - {do: sign, image: docker.io/library/agent@b1, by: release}
  - {do: tag, image: docker.io/library/agent:1.0, build: b1}
  - {do: apply, name: w1, kind: Pod, containers: [agent:1.0@b2, shop.example.com/tool:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: set image, name: w1, image: docker.io/library/agent:1.0}
