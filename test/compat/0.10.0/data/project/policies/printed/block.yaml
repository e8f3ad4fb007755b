# sha256:bb44b30e6714be077802a8d29c69009c7399bd6306bab2440e1b373be98a6197 is named by 127.0.0.1:25110/acme/app:bad
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: block-bb44b30e6714
  annotations:
    countersign.dev/block: "true"
spec:
  validationActions: [Deny]
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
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
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)
  matchImageReferences:
    # These digests are denied under any name.
    - glob: "*@sha256:bb44b30e6714be077802a8d29c69009c7399bd6306bab2440e1b373be98a6197"
    # These tags are pinned, so that none of them hides such a digest.
    - glob: "127.0.0.1:25110/acme/app:*"
    - glob: "127.0.0.1:25110/copies/acme/app:*"
  images:
    - name: volumes
      expression: >-
        object.?spec.volumes
          .or(object.?spec.template.spec.volumes)
          .or(object.?spec.jobTemplate.spec.template.spec.volumes)
          .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  attestors: []
  validationConfigurations:
    required: false
    mutateDigest: true
    verifyDigest: true
  variables:
    - name: blocked
      expression: >-
        images.map(name, images[name]).flatten()
          .filter(image, image.substring(image.lastIndexOf("@") + 1) in [
            "sha256:bb44b30e6714be077802a8d29c69009c7399bd6306bab2440e1b373be98a6197"
          ])
  validations:
    - expression: variables.blocked.size() == 0
      message: an image is blocked, so use another release
      messageExpression: '"blocked, so use another release: " + variables.blocked.distinct().join(", ")'
