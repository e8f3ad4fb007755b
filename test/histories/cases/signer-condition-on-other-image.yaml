# a signer counts for default deny although the digest of another image has ended its condition
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: default deny, name: default-deny, pins: true}
    - {kind: exception, name: names, policies: [default-deny], images: [stranger.example.com/shell:1.0]}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: stranger.example.com/shell:1.0, build: b1}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app@b1], sidecar: stranger.example.com/shell:1.0}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}], ifAny: {has: version}}]}
  - {do: deploy}
