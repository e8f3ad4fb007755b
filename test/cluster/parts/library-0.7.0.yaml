# What `countersign library good-practices --action Deny` of 0.7.0 printed for GP-01, GP-10 and GP-12.
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: countersign-library
  namespace: kube-system
data:
  allowedRegistries: old.example.com
  requiredLabels: old
  clusterAdmins: User:old
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: countersign-allowed-registries
  labels:
    controlId: GP-01
  annotations:
    countersign.dev/severity: high
    countersign.dev/description: Images must come from an allowed registry. Copy the image to one, or extend the param allowedRegistries.
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: ConfigMap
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
          - pods/ephemeralcontainers
          - podtemplates
          - replicationcontrollers
      - apiGroups:
          - apps
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - daemonsets
          - deployments
          - replicasets
          - statefulsets
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - cronjobs
          - jobs
  matchConditions:
    - name: param-allowedRegistries-is-set
      expression: size(params.?data[?'allowedRegistries'].orValue('').findAll('[^,\\s]([^,\\n]*[^,/\\s])?')) > 0
    - name: object-is-new-or-changed
      expression: "oldObject == null || (object.kind == 'Pod' ? (dyn(object).spec.containers + dyn(object).spec.?initContainers.orValue([]) + dyn(object).spec.?ephemeralContainers.orValue([])).map(c, c.image) != (dyn(oldObject).spec.containers + dyn(oldObject).spec.?initContainers.orValue([]) + dyn(oldObject).spec.?ephemeralContainers.orValue([])).map(c, c.image) : (object.kind == 'Pod' ? dyn(object) : object.kind == 'PodTemplate' ? dyn(object).template : object.kind == 'CronJob' ? dyn(object).spec.jobTemplate.spec.template : dyn(object).spec.template) != (object.kind == 'Pod' ? dyn(oldObject) : object.kind == 'PodTemplate' ? dyn(oldObject).template : object.kind == 'CronJob' ? dyn(oldObject).spec.jobTemplate.spec.template : dyn(oldObject).spec.template))"
    - name: not-the-dry-run-of-countersign
      expression: request.?name.orValue('') != 'countersign-sync-probe' || !request.?dryRun.orValue(false)
  variables:
    - name: pod
      expression: "object.kind == 'Pod' ? dyn(object) : object.kind == 'PodTemplate' ? dyn(object).template : object.kind == 'CronJob' ? dyn(object).spec.jobTemplate.spec.template : dyn(object).spec.template"
    - name: spec
      expression: variables.pod.spec
    - name: containers
      expression: variables.spec.containers + variables.spec.?initContainers.orValue([]) + variables.spec.?ephemeralContainers.orValue([])
    - name: volumes
      expression: variables.spec.?volumes.orValue([])
    - name: volumeImages
      expression: variables.volumes.filter(v, v.?image.?reference.hasValue()).map(v, v.image.reference)
    - name: listed
      expression: params.?data[?'allowedRegistries'].orValue('').findAll('[^,\\s]([^,\\n]*[^,/\\s])?')
  validations:
    - expression: "(variables.containers.map(c, c.image) + variables.volumeImages).map(i, (i.matches('^([^/]*[.:A-Z][^/]*|localhost)/') ? i : (i.contains('/') ? 'docker.io/' : 'docker.io/library/') + i)).all(full, variables.listed.exists(a, full.startsWith(a + '/') || (a.contains('/') && (full == a || full.startsWith(a + ':') || full.startsWith(a + '@')))))"
      message: Images must come from an allowed registry. Copy the image to one, or extend the param allowedRegistries.
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: countersign-required-labels
  labels:
    controlId: GP-10
  annotations:
    countersign.dev/severity: low
    countersign.dev/description: Workloads must have the required labels. Add each key of the param requiredLabels to metadata.labels.
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: ConfigMap
  matchConstraints:
    resourceRules:
      - apiGroups:
          - apps
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - daemonsets
          - deployments
          - statefulsets
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - cronjobs
  matchConditions:
    - name: param-requiredLabels-is-set
      expression: size(params.?data[?'requiredLabels'].orValue('').findAll('[^,\\s]([^,\\n]*[^,/\\s])?')) > 0
    - name: object-is-new-or-changed
      expression: oldObject == null || object.metadata.?labels != oldObject.metadata.?labels
  variables:
    - name: listed
      expression: params.?data[?'requiredLabels'].orValue('').findAll('[^,\\s]([^,\\n]*[^,/\\s])?')
  validations:
    - expression: variables.listed.all(key, object.metadata.?labels[?key].orValue('') != '')
      message: Workloads must have the required labels. Add each key of the param requiredLabels to metadata.labels.
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: countersign-cluster-admins
  labels:
    controlId: GP-12
  annotations:
    countersign.dev/severity: critical
    countersign.dev/description: Only known subjects may be bound to cluster-admin. Bind a narrower role, or extend the param clusterAdmins.
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: v1
    kind: ConfigMap
  matchConstraints:
    resourceRules:
      - apiGroups:
          - rbac.authorization.k8s.io
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - clusterrolebindings
          - rolebindings
  matchConditions:
    - name: object-is-new-or-changed
      expression: oldObject == null || object.?subjects != oldObject.?subjects
    - name: not-a-default-of-kubernetes
      expression: object.metadata.?labels[?'kubernetes.io/bootstrapping'].orValue('') != 'rbac-defaults'
    - name: role-is-cluster-admin
      expression: object.roleRef.kind == 'ClusterRole' && object.roleRef.name == 'cluster-admin'
  variables:
    - name: listed
      expression: params.?data[?'clusterAdmins'].orValue('').findAll('[^,\\s]([^,\\n]*[^,/\\s])?')
  validations:
    - expression: "object.?subjects.orValue([]).all(s, (s.kind + ':' + (s.kind == 'ServiceAccount' ? s.?namespace.orValue(request.?namespace.orValue('')) + '/' : '') + s.name) in variables.listed)"
      message: Only known subjects may be bound to cluster-admin. Bind a narrower role, or extend the param clusterAdmins.
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: countersign-good-practices-allowed-registries
  labels:
    countersign.dev/library: good-practices
spec:
  policyName: countersign-allowed-registries
  validationActions:
    - Deny
  paramRef:
    name: countersign-library
    namespace: kube-system
    parameterNotFoundAction: Deny
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: countersign-good-practices-required-labels
  labels:
    countersign.dev/library: good-practices
spec:
  policyName: countersign-required-labels
  validationActions:
    - Deny
  paramRef:
    name: countersign-library
    namespace: kube-system
    parameterNotFoundAction: Deny
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: countersign-good-practices-cluster-admins
  labels:
    countersign.dev/library: good-practices
spec:
  policyName: countersign-cluster-admins
  validationActions:
    - Deny
  paramRef:
    name: countersign-library
    namespace: kube-system
    parameterNotFoundAction: Deny
  matchResources:
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
