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
  matchImageReferences:
    - glob: "*"
  # Containers are found automatically. Image volumes must be listed.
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
