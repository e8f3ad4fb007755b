# the digest of a vendor's image ends no exception that reads the names of all containers
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: exception, name: by-name, policies: [signed], ifEvery: {has: version}}
    - {kind: image policy, name: vendor, images: [stranger.example.com/shell:*], checks: [{signedBy: [second]}]}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: sign, image: stranger.example.com/shell@b1, by: second}
  - {do: tag, image: stranger.example.com/shell:1.0, build: b1}
  - {do: apply, name: w2, kind: Job, containers: [shop.example.com/app:1.0, stranger.example.com/shell:1.0]}
  - {do: deploy}
  - {do: sync}
