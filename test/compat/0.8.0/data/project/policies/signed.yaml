apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/shop/*"}, {glob: "127.0.0.1:25119/*"}]
  attestors:
    - name: release
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key:
          data: |
            -----BEGIN PUBLIC KEY-----
            MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEbLQo20qVe0Dt03Lyke2ZlLHjtqsw
            vn6ppl7Kw+hJ7lVmM6HOAR00k2ZWU+GX3HLIuCrIid4C4p/xy6F5PwiNpg==
            -----END PUBLIC KEY-----
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: not signed by the release key
