apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: vendor, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  matchConditions: [{name: in-shop, expression: request.namespace == "shop"}]
  images: ["127.0.0.1:25110/shop/vendor*"]
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-host-network}
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.spec.?hostNetwork.orValue(false) == false
      message: the host's network is not allowed
