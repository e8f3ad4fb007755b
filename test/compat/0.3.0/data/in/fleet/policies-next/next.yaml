apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: has-team}
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.metadata.?labels.team.hasValue()
      message: the label team is missing
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-external-ips}
spec:
  validationActions: [Audit]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [services]}]
  validations:
    - expression: "!has(object.spec.externalIPs)"
