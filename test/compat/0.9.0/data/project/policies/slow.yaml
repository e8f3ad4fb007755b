# Its timeout puts this signer into another webhook than default deny.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: slow
spec:
  validationActions: [Deny]
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/slow/*"}]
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
  webhookConfiguration: {timeoutSeconds: 28}
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
