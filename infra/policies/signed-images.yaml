# Every image of a Pod or workload, in a container or a volume, must be signed with the release key.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-images
spec:
  # With Deny, unsigned images are denied. Audit admits them and reports them in audit annotations and logs.
  validationActions: [Deny]
  failurePolicy: Fail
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
  # Only matching images are checked. To limit the policy to your registry, use ghcr.io/your-org/*.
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
  attestors:
    - name: release
      cosign:
        key:
          kms: awskms:///alias/countersign-release
        ctlog:
          # Check the key only, without a transparency log.
          insecureIgnoreTlog: true
  variables:
    # images has a list for each kind of container, and one for the volumes.
    - name: unsigned
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, verifyImageSignatures(image, [attestors.release]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by the release key
      messageExpression: '"not signed by the release key: " + variables.unsigned.distinct().join(", ")'
