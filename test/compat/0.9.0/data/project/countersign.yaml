defaults: "0.9"
policies: policies
endpoint: https://localhost:25111
pin: pods
outcomes:
  key:
    secrets: [{id: "1", env: SEAL_SECRET}]
registries:
  copies: [{prefix: "127.0.0.1:25110/copies/acme", origin: "127.0.0.1:25110/acme"}]
  # Nothing listens on the second port.
  allow: ["127.0.0.1:25110", "127.0.0.1:25119"]
  plainHttp: ["127.0.0.1:25110", "127.0.0.1:25119"]
clusters:
  - name: prod
    context: admin@prod
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    kubernetes: "1.37"
    timeouts: {mutateSeconds: 25, validateSeconds: 25}
    webhooks: {caFile: ../fleet/tls.crt}
    replacements: {validHours: 12, tags: true}
