# It has a value for each key that this release added.
policies: ../fleet/policies
ignoreOtherKinds: true
validatingPolicies: true
pin: pods
staleWebhooks: deny
endpoint: https://admission.shop.test
metrics: true
outcomes:
  key: {kms: "awskms:///alias/countersign-sealing"}
kms:
  region: eu-central-1
  additionalKeys: ["awskms:///alias/next-release"]
  azure: {tenantEnv: AZURE_TENANT, clientIdEnv: AZURE_CLIENT, awsRole: true, cloud: AzurePublicCloud}
  google:
    workloadIdentityProvider: projects/123/locations/global/workloadIdentityPools/pool/providers/aws
    impersonate: verifier@shop.iam.gserviceaccount.com
    endpoint: https://cloudkms.europe-west3.rep.googleapis.com
registries:
  tls: [{host: "registry.shop.test:5000", caFile: ../fleet/tls.crt}]
  mirrors: [{origin: docker.io, endpoints: ["registry.shop.test:5000/hub"], askOrigin: false}]
  credentials:
    - provider: amazon
      pullThroughCaches: [111122223333.dkr.ecr.eu-central-1.amazonaws.com/hub]
    - {provider: azure, tenantEnv: AZURE_TENANT, clientIdEnv: AZURE_CLIENT, awsRole: true, cloud: AzurePublicCloud}
    - provider: google
      workloadIdentityProvider: projects/123/locations/global/workloadIdentityPools/pool/providers/aws
      impersonate: verifier@shop.iam.gserviceaccount.com
    - {host: "registry.shop.test:5000", usernameEnv: MIRROR_USER, passwordEnv: MIRROR_PASSWORD}
secrets:
  region: eu-central-1
  refreshSeconds: 60
  maxAgeSeconds: 600
  variables:
    MIRROR_PASSWORD: {secretsManager: countersign/mirror, key: password}
    READ_TOKEN: {parameter: /countersign/read-token}
events:
  sinks:
    - {kind: kubernetes, reports: policyreport, perMinute: 30}
    - {kind: eventbridge, bus: admission}
policyBundle:
  s3: s3://shop-policies/prod.json
  key: {kms: "gcpkms://projects/shop/locations/global/keyRings/ci/cryptoKeys/policies/versions/1"}
clusters:
  - name: prod
    context: prod-admin
    tokens: ["deb87fabd17715bb31ad4cf4ffb9494eeb15f8d33d85b031a301c64ab3417eaa"]
    mtls: {subjects: [CN=kube-apiserver]}
    pin: workloads
    imageReview: true
    webhooks:
      endpoint: https://mtls.shop.test
      caFile: ../fleet/tls.crt
      baseName: shop.test
      service: false
      forceIgnore: false
      companion: true
      safeSelectors: true
    api: {server: "https://api.shop.test", tokenEnv: READ_TOKEN}
    events: {server: "https://api.shop.test", tokenEnv: EVENTS_TOKEN, caFile: ../fleet/tls.crt}
    pullSecrets: {server: "https://api.shop.test", tokenEnv: PULL_TOKEN, caFile: ../fleet/tls.crt, namespaces: [shop], names: [regcred]}
    controller:
      server: https://api.shop.test
      eks: {cluster: prod, region: eu-central-1}
      sync: true
      webhookTokenEnv: WEBHOOK_TOKEN
      audit: true
      reports: openreports
      intervalMinutes: 30
  - name: edge
    tokens: ["2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae"]
    policies: [signed, has-team]
    webhooks: {service: "countersign/gateway:8443", caFile: false, forceIgnore: true, safeSelectors: false}
    events: {server: "https://api.edge.shop.test", tokenEnv: EDGE_EVENTS_TOKEN}
