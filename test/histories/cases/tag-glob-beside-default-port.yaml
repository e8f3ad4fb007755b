# A glob about tags does not match a repository through the default port
files:
  config: {}
  documents:
    - {kind: image policy, name: signed, images: ["*:*e*"], checks: [{signedBy: [release]}]}
steps:
  - {do: tag, image: stranger.example.com/shell:1.0, build: b1}
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w1, kind: Pod, containers: [stranger.example.com/shell:1.0]}
