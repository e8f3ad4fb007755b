# Its own policies mutate nothing, so every patch comes from the bundle.
policies: ../bundle/policies
endpoint: https://localhost:25111
staleWebhooks: evaluate
outcomes:
  key:
    secrets: [{id: "1", env: SEAL_SECRET}]
registries:
  allow: ["127.0.0.1:25110"]
  plainHttp: ["127.0.0.1:25110"]
policyBundle:
  url: http://127.0.0.1:25113/policies.json
  key: {file: ../test.pub}
  onUnavailable: deny
clusters:
  - name: prod
    context: admin@prod
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    kubernetes: "1.34"
    timeouts: {mutateSeconds: 25, validateSeconds: 25}
