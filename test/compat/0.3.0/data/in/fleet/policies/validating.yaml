apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata:
  name: has-team
  annotations: {policies.kyverno.io/category: Ownership, policies.kyverno.io/severity: low}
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
    namespaceSelector: {matchLabels: {stage: production}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  validations:
    - expression: object.spec.?hostNetwork.orValue(false) == false
      message: the host's network is not allowed
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: namespace-stage}
spec:
  validationActions: [Warn]
  failurePolicy: Ignore
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [namespaces], resourceNames: [shop, lab]}]
  validations:
    - expression: object.metadata.?labels.stage.hasValue()
      message: the label stage is missing
---
apiVersion: policies.kyverno.io/v1
kind: NamespacedValidatingPolicy
metadata: {name: replica-limit, namespace: shop}
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments]}]
  variables:
    - name: limit
      expression: int(resource.Get("v1", "configmaps", "limits").data.replicas)
  validations:
    - expression: object.spec.replicas <= variables.limit
      messageExpression: '"at most " + string(variables.limit) + " replicas are allowed"'
---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: node-agent, namespace: shop}
spec:
  policyRefs: [{name: no-host-network, kind: ValidatingPolicy}]
  matchConditions: [{name: that-one, expression: 'request.name == "agent"'}]
