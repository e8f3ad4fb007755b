# a signed tag gets 503 while only mutate is down, under a policy that fails open
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [release]}], failsOpen: true}
steps:
  - {do: sign, image: shop.example.com/app@b1, by: release}
  - {do: tag, image: shop.example.com/app:latest, build: b1}
  - {do: apply, name: w3, kind: CronJob, containers: [stranger.example.com/shell:latest]}
  - {do: deploy}
  - {do: sync}
  - {do: outage, of: mutate}
  - {do: forge, name: w3, image: shop.example.com/app:latest}
