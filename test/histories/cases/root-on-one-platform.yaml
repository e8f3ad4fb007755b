# An index that runs as root on arm64 starts only on amd64, also after a refresh has seen it there
files:
  config: {list: digests}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], forbidsRoot: true}
steps:
  - {do: sign, image: shop.example.com/app@index, by: release}
  - {do: tag, image: shop.example.com/app:1.0, build: index}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0@index], isOnAmd64: true}
  - {do: apply, name: w2, kind: Database, containers: [shop.example.com/app:1.0@index]}
  - {do: deploy}
  - {do: sync}
  - {do: refresh}
  - {do: audit}
  - {do: replace Pod, name: w1}
  - {do: replace Pod, name: w2}
