# an exception's condition covers a tag while only mutate has put its policy on trial
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}], failsOpen: true}
    - {kind: exception, name: by-name, policies: [signed], ifEvery: {has: version}, images: [shop.example.com/tool:*]}
steps:
  - {do: tag, image: shop.example.com/tool:1.0, build: b1}
  - {do: apply, name: w3, kind: Deployment, containers: [shop.example.com/tool:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}], isOnTrial: true, failsOpen: true}]}
  - {do: deploy, only: mutate}
