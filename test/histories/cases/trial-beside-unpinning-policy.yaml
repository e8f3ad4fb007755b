# under onMissing: deny, a trial does not make another policy want a seal for a tag
files:
  config: {onMissing: deny}
  documents:
    - {kind: image policy, name: signed, images: [docker.io/*], checks: [{signedBy: [release]}], digests: not needed}
steps:
  - {do: sign, image: docker.io/library/agent@b1, by: release}
  - {do: sign, image: docker.io/library/agent@b1, by: second}
  - {do: tag, image: docker.io/library/agent:1.0, build: b1}
  - {do: apply, name: w2, kind: Deployment, containers: [agent:1.0]}
  - {do: deploy}
  - {do: sync}
  - {do: edit, put: [{kind: image policy, name: signed-too, images: [docker.io/*], checks: [{signedBy: [second]}], digests: not needed}]}
  - {do: deploy}
change:
  of: trial
  add: {kind: image policy, name: further, images: [docker.io/*], checks: [{signedBy: [release]}]}
