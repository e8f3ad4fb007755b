# no unsigned tag gets past a validation that reads it while mutate and validate have different versions
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], checksOnly: {has: version}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Database, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: exception, name: by-name, policies: [signed], ifEvery: {has: latest}}]}
  - {do: deploy, only: validate}
