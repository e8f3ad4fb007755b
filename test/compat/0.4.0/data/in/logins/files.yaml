# It has the logins that only a server can use.
policies: ../fleet/policies
endpoint: https://admission.shop.test
outcomes:
  key: {kms: "awskms:///alias/countersign-sealing"}
events:
  sinks: [{kind: kubernetes}]
kms:
  region: eu-central-1
  vault:
    address: https://vault.shop.test:8200
    kubernetes: {role: countersign, mount: prod, namespace: shop, tokenFile: /var/run/secrets/vault/token}
clusters:
  - name: prod
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    cidrs: [203.0.113.0/24]
    server: https://api.shop.test
    api: {tokenFile: /var/run/secrets/api/token}
    events: {tokenFile: /var/run/secrets/events/token}
    pullSecrets: {tokenFile: /var/run/secrets/pull/token, namespaces: [shop]}
    controller: {tokenFile: /var/run/secrets/controller/token, sync: true}
