# With files.yaml, it has a value for each key that this release added.
ignoreOtherKinds: true
validatingPolicies: true
mutatingPolicies: true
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
    aws: {role: countersign, mount: aws-prod, namespace: shop, region: eu-central-1, serverId: vault.shop.test}
clusters:
  - name: eks
    platform: eks
    tokens: ["6e884711fb5f5560386641ff08349621f67827bcfe69d8bd4b546a2bd5f00de2"]
    cidrs: [203.0.113.0/24]
    server: https://api.shop.test
    caFile: ../fleet/tls.crt
    eks: {cluster: prod, region: eu-central-1}
    api: {eks: true}
    events: {eks: {cluster: prod, region: eu-central-1, roleArn: "arn:aws:iam::111122223333:role/events"}}
    pullSecrets: {eks: {roleArn: "arn:aws:iam::111122223333:role/pull"}, namespaces: [shop]}
    controller: {eks: {roleArn: "arn:aws:iam::111122223333:role/controller"}, sync: true, audit: true}
  - name: rancher
    platform: rancher
    tokens: ["01b937b34ac988003e7eccf9d986f7763d2c282ecc7d018102f4627e137b3369"]
    cidrs: [203.0.113.0/24]
    server: https://rancher.shop.test/k8s/clusters/c-abc12
    api: {tokenEnv: READ_TOKEN}
    events: {tokenEnv: EVENTS_TOKEN}
    pullSecrets: {tokenEnv: PULL_TOKEN, namespaces: [shop], names: [regcred]}
    controller: {tokenEnv: CONTROLLER_TOKEN, sync: true, audit: true, reports: true}
  - name: aks
    platform: aks
    policies: [signed]
    tokens: ["b075b18d6e273c802744f832e3f4cb807b72922e92f203af671a45d3bbe3c658"]
  - name: aks-automatic
    platform: aks-automatic
    kubernetes: "1.36"
    policies: [signed]
    tokens: ["1c39f7c99d8ca2b66022728dd96122eb42e37b6b7b1dc5e32e11093c9574abc2"]
  - name: gke
    platform: gke
    policies: [signed]
    tokens: ["3a411453de93808ef3111dc6fd4be5abac5dc14da8da5928fab27f3004ef4664"]
  - name: gke-autopilot
    platform: gke-autopilot
    policies: [signed]
    tokens: ["4e915de8a0b111d115453c53f17bc4c5f434d2847104c9bba6406c9250f17f5f"]
  - name: openshift
    platform: openshift
    policies: [signed]
    tokens: ["d1f6a0b482e1186e9e185284cbc46751b4d0ddd6c510abeadc21ce798ee192d6"]
