# The outage forecast warns of a workload whose exception ends soon afterwards
files:
  config: {list: tags}
  documents:
    - {kind: image policy, name: signed, images: [shop.example.com/*], checks: [{signedBy: [second]}]}
    - {kind: exception, name: for-now, policies: [signed], endsAfterHours: 2.5}
steps:
  - {do: apply, name: w1, kind: CronJob, containers: [shop.example.com/app:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: outage, of: registry, host: stranger.example.com}
  - {do: outage, of: functions}
  - {do: outage, of: registry, host: shop.example.com}
  - {do: outage, of: functions}
  - {do: recover}
  - {do: recover}
  - {do: recover}
  - {do: audit}
  - {do: recover}
  - {do: outage, of: registry, host: stranger.example.com}
  - {do: outage, of: registry, host: shop.example.com}
