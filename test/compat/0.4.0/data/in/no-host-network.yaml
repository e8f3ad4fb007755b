apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-host-network}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validationActions: [Deny]
  validations:
    - expression: object.spec.?hostNetwork.orValue(false) == false
      message: the host's network is not allowed
