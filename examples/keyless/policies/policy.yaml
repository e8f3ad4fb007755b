# Every image must be signed by the release workflow on the main branch.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-by-workflow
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
        keyless:
          identities:
            - issuer: https://token.actions.githubusercontent.com
              subject: https://github.com/example/shop/.github/workflows/release.yml@refs/heads/main
          # Without these, a stranger's pull request or a call from another repository could sign too.
          additionalExtensions:
            sourceRepositoryURI: https://github.com/example/shop
            buildTrigger: push
        # Remove tuf to use Sigstore's public instance.
        tuf:
          mirror: https://tuf.example.com
  variables:
    - name: images
      expression: images.map(name, images[name]).flatten()
  validations:
    - expression: variables.images.all(image, verifyImageSignatures(image, [attestors.release]) > 0)
      message: image is not signed by the release workflow
