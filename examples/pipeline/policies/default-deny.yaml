# Only known signers run: every image must be verified by another policy, which names its signer.
# To allow more images, add a policy for their signer, or a PolicyException that names this policy.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: default-deny
spec:
  # Audit admits other images and reports them. Deny denies them, also if their signer's policy still has Audit.
  validationActions: [Deny]
  failurePolicy: Fail
  # A signer's policy counts only in the requests that it matches. To add a resource here, add it there too.
  matchConstraints:
    # Workloads are listed because Kyverno before 1.20 has no autogen for pods/ephemeralcontainers.
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        # kubectl debug adds its container through pods/ephemeralcontainers.
        resources: [pods, pods/ephemeralcontainers, replicationcontrollers]
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [daemonsets, deployments, replicasets, statefulsets]
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [cronjobs, jobs]
  matchConditions:
    # Skip updates that do not change the Pod spec or template. With Deny, the API server evaluates
    # this condition itself, so scaling and removing finalizers work while the webhooks are down.
    # On creation, Kyverno passes an empty oldObject instead of null.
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
      expression: >-
        object.?spec.volumes
          .or(object.?spec.template.spec.volumes)
          .or(object.?spec.jobTemplate.spec.template.spec.volumes)
          .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  # A policy that verifies anything itself is no default-deny policy. Put such checks into another file.
  attestors: []
  validationConfigurations:
    # This is the whole check: an image fails unless another policy has verified it.
    required: true
    # The signers' policies pin their own images to digests. An exempt image stays as it is written.
    mutateDigest: false
    verifyDigest: false
  validations:
    - expression: "true"
