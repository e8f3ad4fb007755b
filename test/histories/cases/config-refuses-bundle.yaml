# the check of a deployment stops a config that refuses the published bundle
files:
  config: {hasBundle: true}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}]}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0@b1]}
  - {do: publish}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], isForReviews: true}], config: {hasBundle: true, reviews: all}}
  - {do: deploy, isChecked: true}
