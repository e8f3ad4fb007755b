# Under onMissing: deny, a policy that may need the exact count denies an image with one of two signatures, as the manual says
files:
  config: {onMissing: deny}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/app:*], checks: [{passed: scan}, {signedBy: [release, second]}]}
steps:
  - {do: attest, image: shop.example.com/app@b1, claim: scan, by: scanner}
  - {do: sign, image: shop.example.com/app@b1, by: second}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: apply, name: w1, kind: Job, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
