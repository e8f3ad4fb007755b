policies: policies
endpoint: https://localhost:25111
staleWebhooks: evaluate
trialUntilDeny: true
deployCheck: stop
outcomes:
  key:
    secrets: [{id: "1", env: SEAL_SECRET}]
registries:
  allow: ["127.0.0.1:25110"]
  plainHttp: ["127.0.0.1:25110"]
  noReferrersApi: [registry.k8s.io, registry.example.com]
clusters:
  - name: prod
    context: admin@prod
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    kubernetes: "1.34"
    timeouts: {mutateSeconds: 25, validateSeconds: 25}
    webhooks: {caFile: ../fleet/tls.crt}
    server: https://localhost:25112
    caFile: ../fleet/tls.crt
    replacements: {validHours: 12}
    controller: {tokenEnv: CONTROLLER_TOKEN, audit: true, replacements: true}
