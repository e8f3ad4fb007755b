policies: policies
# Pin images to their digests only in Pods, so that Helm, Terraform and GitOps tools see no drift.
pin: pods
# Replace this with the URL of your deployment.
endpoint: https://admission.example.com
outcomes:
  key:
    secrets:
      # Generate the value with `openssl rand -base64 32`. Only a deployment needs it.
      - id: "1"
        env: COUNTERSIGN_SEAL
clusters:
  - name: my-cluster
    # No token has this hash. Create one with `countersign tokens rotate --cluster my-cluster`.
    tokens:
      - "0000000000000000000000000000000000000000000000000000000000000000"
