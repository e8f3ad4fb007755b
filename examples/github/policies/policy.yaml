# Every image must have provenance from the release workflow of one GitHub repository.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: built-on-github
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
    # Sigstore's public instance attests for public repositories.
    - name: sigstore
      cosign:
        keyless: &build # The workflow that attests: the repository's own, or a reusable one that it calls.
          identities:
            - issuer: https://token.actions.githubusercontent.com
              subject: https://github.com/example/shop/.github/workflows/release.yml@refs/heads/main
            - issuer: https://token.actions.githubusercontent.com
              subject: https://github.com/example/workflows/.github/workflows/build.yml@refs/tags/v1
          # Where it ran. Without these, any caller of the reusable workflow would pass.
          additionalExtensions:
            # A name can pass to another owner. The ID cannot: gh api users/example --jq .id
            sourceRepositoryOwnerIdentifier: "1234567"
            sourceRepositoryURI: https://github.com/example/shop
            buildConfigURI: https://github.com/example/shop/.github/workflows/release.yml@refs/heads/main
            runnerEnvironment: github-hosted
            # Under pull_request_target, a stranger's code can run as main.
            buildTrigger: push
    # GitHub's own instance attests for private and internal repositories.
    - name: github
      cosign:
        keyless: *build
        tuf:
          mirror: https://tuf-repo.github.com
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
          verifyAttestationSignatures(image, attestations.provenance, [attestors.sigstore, attestors.github]) > 0)
      message: image has no provenance from the release workflow
