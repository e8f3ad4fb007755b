apiVersion: policies.kyverno.io/v1
kind: MutatingPolicy
metadata:
  name: mirror
  annotations: {countersign.dev/allow-unverified-images: "true"}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  matchConditions: [{name: by-name, expression: 'object.metadata.name == "mirror"'}]
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{op: "replace", path: "/spec/containers/0/image", value: "mirror.example.com/web:" + image(object.spec.containers[0].image).tag()}]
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
