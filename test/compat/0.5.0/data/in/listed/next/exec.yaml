# An audit cannot tell what this policy would deny.
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-exec}
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CONNECT], resources: [pods/exec]}]
  validations:
    - expression: "false"
