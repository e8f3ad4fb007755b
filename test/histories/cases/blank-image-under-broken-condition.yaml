# A match condition that ends in an error also refuses a template with a blank image
files:
  config: {}
  documents:
    - {kind: image policy, name: signed-too, images: [docker.io/*], checks: [{signedBy: [second]}], ifStrict: by a careless condition}
steps:
  - {do: deploy}
  - {do: sync}
  - {do: apply, name: w4, kind: Deployment, containers: [" "]}
