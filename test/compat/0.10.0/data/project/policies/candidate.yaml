apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: candidate
spec:
  validationActions: [Audit]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/lenient/*"}]
  attestors:
    - name: release
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key:
          data: "-----BEGIN PUBLIC KEY-----\nMFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEzudbUsjsB1N9m6mrWnppYvZOZ+sU\nzy6A6q20aZugzISyvg6AaZEiEyhRO1jbm7HROnwDziD2qhoxHnm5oJj/GA==\n-----END PUBLIC KEY-----\n"
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: not signed by the release key
  validationConfigurations: {required: false}
