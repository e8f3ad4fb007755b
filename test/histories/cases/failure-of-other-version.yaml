# Under onMissing: deny, a failure that another version of mutate has recorded gives 503
files:
  config: {onMissing: deny}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}], checksOnly: {has: version, isNegated: true, ignoresDigest: true}}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Job, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}], isOnTrial: true}]}
  - {do: deploy, only: mutate}
