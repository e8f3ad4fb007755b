apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: unknown-signers
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "*"}]
  attestors: []
  validationConfigurations: {required: true, mutateDigest: false, verifyDigest: false}
  validations:
    - expression: "true"
---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: unknown-vendor, namespace: shop}
spec:
  policyRefs: [{name: unknown-signers, kind: ImageValidatingPolicy}]
  matchConditions: [{name: in-shop, expression: request.namespace == "shop"}]
  images: ["127.0.0.1:25110/shop/vendor*"]
