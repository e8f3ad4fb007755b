apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: azure
  annotations: {countersign.dev/all-key-versions: release}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/azure/*"}]
  validationConfigurations: {verifyDigest: false}
  attestors:
    - name: release
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key: {kms: "azurekms://shop.vault.azure.net/release"}
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
---
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: google
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/google/*"}]
  validationConfigurations: {verifyDigest: false}
  attestors:
    - name: release
      cosign:
        ctlog: {insecureIgnoreTlog: true}
        key: {kms: "gcpkms://projects/shop/locations/europe-west3/keyRings/images/cryptoKeys/release"}
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
---
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: notary
  annotations:
    countersign.dev/notary-identities: |
      release:
        - "x509.subject: C=US, ST=WA, O=Example, CN=release"
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods]}]
  matchImageReferences: [{glob: "127.0.0.1:25110/notary/*"}]
  validationConfigurations: {verifyDigest: false}
  attestors:
    - name: release
      notary:
        certs:
          value: |
            -----BEGIN CERTIFICATE-----
            MIIBkTCCATegAwIBAgIKAVAtMjU2cm9vdDAKBggqhkjOPQQDAjA7MQswCQYDVQQG
            DAJVUzELMAkGA1UECAwCV0ExEDAOBgNVBAoMB0V4YW1wbGUxDTALBgNVBAMMBHJv
            b3QwHhcNMjUwMTAxMDAwMDAwWhcNNDkwMTAxMDAwMDAwWjA7MQswCQYDVQQGDAJV
            UzELMAkGA1UECAwCV0ExEDAOBgNVBAoMB0V4YW1wbGUxDTALBgNVBAMMBHJvb3Qw
            WTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARWnJx3hONx8l/eSDnR0UjVJ5Xj6Cbf
            c5z4BOtNVV3/ER4k4Uo3e0Q75hbvzAFM/tpUR0uK3yupRectZxdoh7nMoyMwITAP
            BgNVHRMBAf8EBTADAQH/MA4GA1UdDwEB/wQEAwICBDAKBggqhkjOPQQDAgNIADBF
            AiA7VhKUt3PY4BFJ53KlXUa1NQrQwrkURobTvuucRdOOowIhAJiWWtNMmWx16sDy
            u/P5Pl+JOuCLfyRHkZ7sDiba2ywZ
            -----END CERTIFICATE-----
  validations:
    - expression: images.containers.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
