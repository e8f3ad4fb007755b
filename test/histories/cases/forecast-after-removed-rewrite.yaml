# the outage forecast knows that the next Pod is no longer rewritten
files:
  config: {list: tags}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*, cache.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: rewrite, name: use-cache}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: copy, image: shop.example.com/app:1.0, withSignatures: true}
  - {do: apply, name: w4, kind: Deployment, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: replace Pod, name: w4}
  - {do: edit, remove: [use-cache]}
  - {do: deploy}
  - {do: sync}
  - {do: audit}
