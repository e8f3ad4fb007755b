# Every image must have signed SLSA provenance that names the CI builder.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: trusted-builder
  annotations:
    # Provenance says who made an image, so a default-deny policy counts it.
    countersign.dev/signer: provenance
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
  attestations:
    - name: provenance
      intoto:
        type: https://slsa.dev/provenance/v1
  variables:
    - name: images
      expression: images.map(name, images[name]).flatten()
  validations:
    - expression: >-
        variables.images.all(image,
          verifyAttestationSignatures(image, attestations.provenance, [attestors.release]) > 0)
      message: image has no provenance signed with the release key
    - expression: >-
        variables.images.all(image,
          extractPayload(image, attestations.provenance).predicate.runDetails.builder.id == "https://ci.example.com/builder")
      message: image was not built by the CI builder
