policies: policies
endpoint: https://localhost:25111
staleWebhooks: evaluate
outcomes:
  key:
    secrets: [{id: "1", env: SEAL_SECRET}]
registries:
  allow: ["127.0.0.1:25110"]
  plainHttp: ["127.0.0.1:25110"]
events:
  sinks: [{kind: kubernetes}]
clusters:
  - name: prod
    context: prod-admin
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    kubernetes: "1.34"
    webhooks: {caFile: tls.crt, companion: true}
    api: {server: "https://localhost:25112", tokenEnv: READ_TOKEN, caFile: tls.crt}
    events: {server: "https://localhost:25112", tokenEnv: EVENTS_TOKEN, caFile: tls.crt}
    controller:
      server: https://localhost:25112
      caFile: tls.crt
      tokenEnv: CONTROLLER_TOKEN
      sync: true
      audit: true
      reports: true
