# A policy that wants the digest which another one adds gives 503 while the registry is down
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/app:*], checks: [{notSignedBy: thief}], digests: by the author}
    - {kind: image policy, name: signed-too, images: [shop.example.com/app:*], checks: [{signedBy: [second]}]}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: index}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w3, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: sign, image: shop.example.com/app@index, by: second}
  - {do: outage, of: registry, host: shop.example.com}
