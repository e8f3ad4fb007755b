# a trial's stale webhook denies no tag that a signer's policy verifies under its exception
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}]}
    - {kind: default deny, name: default-deny}
    - {kind: exception, name: skip, policies: [signed]}
steps:
  - {do: sign, image: shop.example.com/app@b2, by: release}
  - {do: tag, image: shop.example.com/app:latest, build: b2}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w4, kind: Job, containers: [shop.example.com/app:latest]}
  - {do: edit, put: [{kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], digests: not needed}]}
  - {do: deploy}
change:
  of: trial
  add: {kind: image policy, name: further, images: ["*"], checks: [{signedBy: [thief]}]}
