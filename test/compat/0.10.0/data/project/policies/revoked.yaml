# The block list pins the tags that the exception names, so their entries have the verb `exempt`.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: revoked
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/tools/*"}]
  attestors:
    - name: revoker
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key:
          data: |
            -----BEGIN PUBLIC KEY-----
            MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEzudbUsjsB1N9m6mrWnppYvZOZ+sU
            zy6A6q20aZugzISyvg6AaZEiEyhRO1jbm7HROnwDziD2qhoxHnm5oJj/GA==
            -----END PUBLIC KEY-----
  validationConfigurations: {required: false}
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.revoker]) == 0)
---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: debug, namespace: shop}
spec:
  policyRefs: [{name: unknown-signers, kind: ImageValidatingPolicy}]
  matchConditions: [{name: in-shop, expression: request.namespace == "shop"}]
  images: ["127.0.0.1:25110/tools/debug:1", "127.0.0.1:25110/tools/debug:revoked"]
  expiresAt: "2027-01-05T00:00:00Z"
