# a good tag gets 503 until the sync gives a cluster's first image policy its mutating webhook
files:
  config: {}
  documents:
    - {kind: rule, name: rule, every: {has: latest, isNegated: true}}
steps:
  - {do: tag, image: docker.io/library/agent:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: scanned, images: [docker.io/*], checks: [{passed: test}]}, {kind: exception, name: digest, policies: [scanned], images: [docker.io/library/agent@b1]}]}
  - {do: deploy}
  - {do: apply, name: w2, kind: Pod, containers: [agent:1.0]}
