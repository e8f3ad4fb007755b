# under onMissing: deny, a policy that does not pin admits a signed tag
files:
  config: {onMissing: deny}
  documents:
    - {kind: image policy, name: signed, images: [docker.io/*], checks: [{signedBy: [second]}], digests: not needed}
steps:
  - {do: sign, image: docker.io/library/agent@b1, by: second}
  - {do: tag, image: docker.io/library/agent:latest, build: b1}
  - {do: apply, name: w2, kind: Database, containers: [agent:latest]}
  - {do: deploy}
  - {do: sync}
