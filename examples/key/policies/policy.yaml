# Every image must be signed with the release key.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-with-key
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [pods, pods/ephemeralcontainers]
  matchConditions:
    # Skip updates that do not change the Pod spec or template, so that workloads scale in an outage.
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)
  matchImageReferences:
    - glob: "*"
  # Countersign finds image volumes by itself. Kyverno 1.19 needs this list.
  images:
    - name: volumes
      expression: object.spec.?volumes.orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  attestors:
    - name: release
      cosign:
        key:
          data: |
            -----BEGIN PUBLIC KEY-----
            MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAERf2jj6xnS+iPBdCIl9xyoBXuihzC
            ukCkf0EVCZuDP12IImvUv8p/PgnMWgob2o6Kj0CkZvAhkk3aE1XKXBNwUA==
            -----END PUBLIC KEY-----
        ctlog:
          # Check the key only, without a transparency log.
          insecureIgnoreTlog: true
  variables:
    - name: images
      expression: images.map(name, images[name]).flatten()
  validations:
    - expression: variables.images.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: image is not signed with the release key
