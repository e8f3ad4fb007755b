# The digest map pins no tag whose policy stops matching once another image is rewritten
files:
  config: {list: tags}
  documents:
    - {kind: image policy, name: signed, images: [docker.io/*], checks: [{signedBy: [second]}], ifAny: {has: shop}}
    - {kind: rule, name: rule, every: {has: b1, isNegated: true}}
    - {kind: rewrite, name: use-cache}
steps:
  - {do: sign, image: docker.io/library/agent@b1, by: second}
  - {do: tag, image: docker.io/library/agent:latest, build: b1}
  - {do: tag, image: shop.example.com/tool:latest, build: b2}
  - {do: copy, image: shop.example.com/tool:latest}
  - {do: apply, name: w1, kind: Deployment, containers: [agent:latest, shop.example.com/tool:latest]}
  - {do: deploy}
  - {do: sync}
