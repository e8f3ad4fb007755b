# The shop's own images carry a signature by the shop's key, in the namespaces where the shop runs. It covers the same
# workloads, containers and volumes as signed-images.yaml.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: shop-images
spec:
  # Deny refuses; Warn says so to whoever applies the object as well.
  validationActions: [Deny, Warn]
  # Decides one thing only: whether an error in matchConditions skips the policy. A failed verification never passes.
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
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values: [kube-system, kube-public, kube-node-lease]
  matchConditions:
    # An update that leaves the Pod's spec or template alone runs nothing new. Under Deny the API server tests this itself, so
    # scaling and removing a finalizer also work while the functions are down. On creation, Kyverno has an empty
    # oldObject in place of null.
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)
  # A "*" crosses slashes. Images from elsewhere are not looked at by this policy.
  matchImageReferences:
    - glob: registry.example.com/shop/*
  # Countersign finds image volumes by itself. Kyverno 1.19 needs this list.
  images:
    - name: volumes
      expression: >-
        object.?spec.volumes
          .or(object.?spec.template.spec.volumes)
          .or(object.?spec.jobTemplate.spec.template.spec.volumes)
          .orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)
  attestors:
    - name: shop
      cosign:
        key:
          # What `cosign public-key --key cosign.key` prints. Put your own here.
          data: |
            -----BEGIN PUBLIC KEY-----
            MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEf/1/Oj3Y4yXhHmgKFL31qx94T8EC
            wXE2dmhOgRncIXTGLuQeK0vEvn3tV+zuYSXuT/Ax2WMxdbjZrWV4ivqvpg==
            -----END PUBLIC KEY-----
        ctlog:
          # Signatures are checked against the key alone; nothing is looked up in a transparency log.
          insecureIgnoreTlog: true
  variables:
    # images has a list for each kind of container, and one for the volumes.
    - name: images
      expression: images.map(name, images[name]).flatten()
    - name: unsigned
      expression: >-
        variables.images.filter(image, verifyImageSignatures(image, [attestors.shop]) == 0)
  validations:
    - expression: variables.unsigned.size() == 0
      message: an image is not signed by the shop's key
      messageExpression: '"not signed by the shop''s key: " + variables.unsigned.join(", ")'
  auditAnnotations:
    - key: shop-images
      valueExpression: 'variables.images.join(", ")'
