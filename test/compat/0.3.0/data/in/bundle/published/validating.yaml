apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata:
  name: no-host-network
  annotations: {policies.kyverno.io/category: Pod security, policies.kyverno.io/severity: high}
spec:
  validationActions: [Deny]
  evaluation: {background: {enabled: false}}
  autogen: {podControllers: {controllers: [deployments, cronjobs, rollouts.v1alpha1.argoproj.io]}}
  matchConstraints:
    namespaceSelector: {matchLabels: {stage: production}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchConditions: [{name: not-the-installer, expression: 'request.userInfo.username != "installer"'}]
  variables: [{name: usesHost, expression: object.spec.?hostNetwork.orValue(false) == true}]
  validations:
    - expression: object.spec.containers.size() < 10
    - expression: "!variables.usesHost"
      message: the host's network is not allowed
      reason: Forbidden
  auditAnnotations: [{key: containers, valueExpression: string(object.spec.containers.size())}]
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-external-ips}
spec:
  validationActions: [Warn, Audit]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [services]}]
  validations:
    - expression: object.spec.?externalIPs.orValue([]).all(ip, ip in exceptions.allowedValues)
      message: external addresses are not allowed
---
apiVersion: policies.kyverno.io/v1
kind: ValidatingPolicy
metadata: {name: no-exec}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CONNECT], resources: [pods/exec]}]
  validations:
    - expression: namespaceObject.metadata.?labels.stage.orValue("") != "production"
      message: no shells in production
---
apiVersion: policies.kyverno.io/v1
kind: NamespacedValidatingPolicy
metadata: {name: replica-limit, namespace: shop}
spec:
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
---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: gateway, namespace: shop}
spec:
  policyRefs: [{name: no-external-ips, kind: ValidatingPolicy}]
  allowedValues: [192.0.2.1]
