apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: check }
webhooks:
  - name: check.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { service: { namespace: shop, name: check, path: /check } }
    rules:
      [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments] }]
    matchConditions: [{ name: named, expression: has(object.metadata.name) }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: { name: inject }
webhooks:
  - name: inject.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { url: "https://inject.example.com/pods" }
    namespaceSelector: { matchLabels: { mesh: "on" } }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: replicas }
spec:
  paramKind: { apiVersion: v1, kind: ConfigMap }
  matchConstraints:
    resourceRules:
      [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments] }]
  variables: [{ name: count, expression: object.spec.replicas }]
  validations: [{ expression: variables.count > 1, message: too few, reason: Invalid }]
  auditAnnotations: [{ key: count, valueExpression: string(variables.count) }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: replicas }
spec:
  policyName: replicas
  validationActions: [Deny]
  paramRef: { name: limits, parameterNotFoundAction: Deny }
  matchResources: { objectSelector: { matchLabels: { app: web } } }
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: { name: label }
spec:
  reinvocationPolicy: Never
  matchConstraints:
    resourceRules:
      [{ apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments] }]
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration: { expression: "Object{spec: Object.spec{replicas: 2}}" }
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: { name: label }
spec:
  policyName: label
  paramRef: { selector: {}, parameterNotFoundAction: Allow }
