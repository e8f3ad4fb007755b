# a digest takes no image out of a validation that chooses by the tag
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: [docker.io/*], checks: [{signedBy: [second]}], checksOnly: {has: latest}}
steps:
  - {do: tag, image: docker.io/library/agent:latest, build: b2}
  - {do: apply, name: w4, kind: Job, containers: [index.docker.io/library/agent:latest]}
  - {do: deploy}
  - {do: sync}
