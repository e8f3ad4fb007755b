# Every image must have a Notary Project signature from the release CA.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-with-notation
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
      notary:
        certs:
          value: |
            -----BEGIN CERTIFICATE-----
            MIIBozCCAUigAwIBAgINAVAtMjU2UmVsZWFzZTAKBggqhkjOPQQDAjBBMQswCQYD
            VQQGDAJVUzELMAkGA1UECAwCV0ExEDAOBgNVBAoMB0V4YW1wbGUxEzARBgNVBAMM
            ClJlbGVhc2UgQ0EwIBcNMjUwMTAxMDAwMDAwWhgPMjEyNTAxMDEwMDAwMDBaMEEx
            CzAJBgNVBAYMAlVTMQswCQYDVQQIDAJXQTEQMA4GA1UECgwHRXhhbXBsZTETMBEG
            A1UEAwwKUmVsZWFzZSBDQTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABKWf+q0y
            RgryvssMCTbOj7Q0gPiHvWWxblVcfssvrLFQrUX8Ssr1avua69/2634BnaDMyAZB
            R28AnWnms+GPw7SjIzAhMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgIE
            MAoGCCqGSM49BAMCA0kAMEYCIQC641BSK27jtnNzH/n5DxF3tDAc3yGu1rTjYR3x
            ODVjcgIhAP/Dm34YnRh7hnf2v1D5m4yMAg1tu56oEpPWCds2aGQ4
            -----END CERTIFICATE-----
  variables:
    - name: images
      expression: images.map(name, images[name]).flatten()
  validations:
    - expression: variables.images.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: image is not signed with a certificate from the release CA
