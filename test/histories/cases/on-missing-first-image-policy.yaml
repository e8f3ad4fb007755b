# under onMissing: deny, a signed Pod gets 503 before any mutating webhook exists
files:
  config: {onMissing: deny}
  documents:
    - {kind: rule, name: rule}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app@b1], isStrict: true}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: ["*"], checks: [{signedBy: [release]}]}]}
  - {do: deploy}
