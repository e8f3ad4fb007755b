# Trusts the signer of 127.0.0.1:25110/scanned/app:fresh: ECDSA P-256 key sha256:2c034a9d44bfe9d16291256f0fa85dffb9c988e4b144aceadd5172eab9a2c669
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-scanned-app
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - pods
  matchImageReferences:
    - glob: "127.0.0.1:25110/scanned/app:*"
  images:
    - name: volumes
      expression: >-
        object.?spec.volumes
          .or(object.?spec.template.spec.volumes)
          .or(object.?spec.jobTemplate.spec.template.spec.volumes)
          .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  attestors:
    - name: publisher
      cosign:
        key:
          data: "-----BEGIN PUBLIC KEY-----\nMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEbLQo20qVe0Dt03Lyke2ZlLHjtqsw\nvn6ppl7Kw+hJ7lVmM6HOAR00k2ZWU+GX3HLIuCrIid4C4p/xy6F5PwiNpg==\n-----END PUBLIC KEY-----\n"
        ctlog:
          insecureIgnoreTlog: true
  variables:
    - name: unsigned
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, verifyImageSignatures(image, [attestors.publisher]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by its publisher
      messageExpression: '"not signed by its publisher: " + variables.unsigned.distinct().join(", ")'
