# an image whose newest attestation passes gets no 403 while only validate has left audit mode
files:
  config: {mode: audit}
  documents:
    - {kind: image policy, name: built, images: [shop.example.com/app:*], checks: [{passed: provenance}]}
steps:
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Deployment, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, config: {}}
  - {do: deploy, only: validate}
  - {do: attest, image: shop.example.com/app@b1, claim: provenance, by: builder, hasFailed: true}
  - {do: wait, hours: 0}
  - {do: attest, image: shop.example.com/app@b1, claim: provenance, by: builder}
  - {do: wait, hours: 0}
