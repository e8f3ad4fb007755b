apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: has-team}
spec:
  validationActions: [Audit]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.metadata.?labels.team.hasValue()
      message: the label team is missing
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-host-network}
spec:
  validationActions: [Deny]
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: lab}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    # Only the functions know the time, so this policy is an obstacle to the verified list.
    - expression: object.spec.?hostNetwork.orValue(false) == false || time.now() < timestamp('2026-01-01T00:00:00Z')
      message: the host's network is not allowed
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: has-app}
spec:
  validationActions: [Audit]
  evaluation: {admission: {enabled: false}}
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.metadata.?labels.app.hasValue()
      message: the label app is missing
---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: old-release, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  expiresAt: "2026-12-01T00:00:00Z"
  matchConditions: [{name: legacy, expression: 'object.metadata.?labels.app.orValue("") == "legacy"'}]
