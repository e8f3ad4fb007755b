apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: scanned
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/scanned/*"}]
  attestors:
    - name: scanner
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key:
          data: |
            -----BEGIN PUBLIC KEY-----
            MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEzudbUsjsB1N9m6mrWnppYvZOZ+sU
            zy6A6q20aZugzISyvg6AaZEiEyhRO1jbm7HROnwDziD2qhoxHnm5oJj/GA==
            -----END PUBLIC KEY-----
  attestations: [{name: scan, intoto: {type: "https://cosign.sigstore.dev/attestation/vuln/v1"}}]
  validationConfigurations: {required: false}
  validations:
    - expression: images.containers.all(image, verifyAttestationSignatures(image, attestations.scan, [attestors.scanner]) > 0)
    - expression: >-
        images.containers.all(image,
          timestamp(extractPayload(image, attestations.scan).predicate.metadata.scanFinishedOn) > time.now() - duration("168h"))
