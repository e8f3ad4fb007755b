# a trial turns no 503 for a missing mutate into 403
files:
  config: {list: tags}
  documents:
    - {kind: image policy, name: scanned, images: [shop.example.com/app:*, cache.example.com/app:*], checks: [{passed: test}]}
    - {kind: rule, name: rule, every: {has: latest, isNegated: true}}
    - {kind: rewrite, name: use-cache, failsOpen: true}
steps:
  - {do: attest, image: shop.example.com/app@b1, claim: test, by: scanner}
  - {do: tag, image: shop.example.com/app:1.0, build: b1}
  - {do: copy, image: shop.example.com/app:1.0, withSignatures: true}
  - {do: apply, name: w1, kind: Job, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, remove: [rule]}
  - {do: deploy}
  - {do: outage, of: mutate}
change:
  of: trial
  add: {kind: image policy, name: further, images: ["*"], checks: [{signedBy: [second]}]}
