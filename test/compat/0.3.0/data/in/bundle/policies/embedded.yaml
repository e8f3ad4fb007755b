# It admits everything, so a denial proves that the bundle is in force.
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: embedded}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations: [{expression: "true"}]
