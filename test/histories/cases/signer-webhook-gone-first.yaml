# a sync that comes first and takes away the webhook that pins gives 503
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}]}
    - {kind: default deny, name: default-deny}
    - {kind: exception, name: by-name, policies: [signed]}
steps:
  - {do: sign, image: shop.example.com/app@b2, by: release}
  - {do: tag, image: shop.example.com/app:latest, build: b2}
  - {do: deploy}
  - {do: edit, put: [{kind: exception, name: by-name, policies: [default-deny]}], remove: [signed]}
  - {do: sync}
  - {do: apply, name: w7, kind: Deployment, containers: [shop.example.com/app:latest]}
