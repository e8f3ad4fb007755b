policies: published
endpoint: https://admission.example.com
staleWebhooks: evaluate
outcomes:
  key:
    secrets: [{id: "1", env: SEAL_SECRET}]
registries:
  allow: ["127.0.0.1:25110"]
  plainHttp: ["127.0.0.1:25110"]
kms:
  azure: {tenantEnv: AZURE_TENANT, clientIdEnv: AZURE_CLIENT, clientSecretEnv: AZURE_SECRET}
  google: {}
policyBundle:
  url: http://127.0.0.1:25110/policies.json
  key: {file: ../test.pub}
  onUnavailable: deny
clusters:
  - name: prod
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    kubernetes: "1.34"
    api: {server: "https://localhost:25112", tokenEnv: READ_TOKEN, caFile: ../fleet/tls.crt}
