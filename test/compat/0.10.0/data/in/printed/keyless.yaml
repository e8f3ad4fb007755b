# Trusts the signer of 127.0.0.1:25110/keyless/app:1: https://github.com/acme/shop/.github/workflows/release.yml@refs/heads/main
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-keyless-app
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
    - glob: "127.0.0.1:25110/keyless/app:*"
  images:
    - name: volumes
      expression: >-
        object.?spec.volumes
          .or(object.?spec.template.spec.volumes)
          .or(object.?spec.jobTemplate.spec.template.spec.volumes)
          .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  attestors:
    # One attestor for each event, so that a stranger's pull request or comment signs nothing.
    - name: publisher
      cosign:
        keyless:
          identities: &publisher-1
            - issuer: https://token.actions.githubusercontent.com
              subject: https://github.com/acme/shop/.github/workflows/release.yml@refs/heads/main
          additionalExtensions:
            sourceRepositoryURI: https://github.com/acme/shop
            sourceRepositoryOwnerIdentifier: "1001"
            buildTrigger: push
        tuf: &publisher-2
          mirror: https://tuf.example.com
    - { name: publisher__workflow_dispatch, cosign: { keyless: { identities: *publisher-1, additionalExtensions: { sourceRepositoryURI: https://github.com/acme/shop, sourceRepositoryOwnerIdentifier: "1001", buildTrigger: workflow_dispatch } }, tuf: *publisher-2 } }
    - { name: publisher__schedule, cosign: { keyless: { identities: *publisher-1, additionalExtensions: { sourceRepositoryURI: https://github.com/acme/shop, sourceRepositoryOwnerIdentifier: "1001", buildTrigger: schedule } }, tuf: *publisher-2 } }
    - { name: publisher__release, cosign: { keyless: { identities: *publisher-1, additionalExtensions: { sourceRepositoryURI: https://github.com/acme/shop, sourceRepositoryOwnerIdentifier: "1001", buildTrigger: release } }, tuf: *publisher-2 } }
  variables:
    - name: unsigned
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, verifyImageSignatures(image, [attestors.publisher, attestors.publisher__workflow_dispatch, attestors.publisher__schedule, attestors.publisher__release]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by its publisher
      messageExpression: '"not signed by its publisher: " + variables.unsigned.distinct().join(", ")'
