/** The file that the demo's policy ships as. */
export const POLICY_FILE = 'infra/policies/signed-images.yaml'

/**
 * A copy of the shipped policy, so that the demo still works after users edit or delete the file.
 */
export const POLICY_TEXT = `# Every image of a Pod or workload, in a container or a volume, is signed by the release key. The workloads are listed because
# Kyverno's autogen does not apply to a policy that also names pods/ephemeralcontainers.
apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata:
  name: signed-images
spec:
  validationActions: [Deny]
  failurePolicy: Fail
  matchConstraints:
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
    # An update that leaves the Pod's spec or template alone runs nothing new. Under Deny the API server tests this itself, so
    # scaling and removing a finalizer also work while the functions are down. On creation, Kyverno has an empty
    # oldObject in place of null.
    - name: something-new-runs
      expression: >-
        oldObject == null || !has(oldObject.spec) ||
        object.spec.?template.or(object.spec.?jobTemplate).orValue(object.spec)
        != oldObject.spec.?template.or(oldObject.spec.?jobTemplate).orValue(oldObject.spec)
  # Images this policy is about. Others are not looked at, so start with everything.
  matchImageReferences:
    - glob: "*"
  # Containers, init containers and ephemeral containers are found without help; image volumes are not.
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
          # Signatures are checked against the key alone; nothing is looked up in a transparency log.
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
      messageExpression: '"not signed by the release key: " + variables.unsigned.join(", ")'
`
