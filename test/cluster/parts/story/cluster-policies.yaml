# The nine rules that Kyverno has enforced in the story's cluster. Every workload passes them, and
# rules.ts has a Pod that breaks each one.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: isolation
spec:
  validationFailureAction: Enforce
  rules:
    - name: privileged
      match: &pods
        any:
          - resources:
              kinds: [Pod]
      validate:
        message: No container may be privileged.
        pattern:
          spec:
            =(initContainers): &unprivileged
              - =(securityContext):
                  =(privileged): "false"
            containers: *unprivileged
    - name: host-network
      match: *pods
      exclude:
        any:
          - resources:
              namespaces: [networking]
      validate:
        message: Only the network's own Pods may use the node's network.
        pattern:
          spec:
            =(hostNetwork): "false"
    - name: host-path
      match: *pods
      validate:
        message: No volume may be a folder of the node.
        pattern:
          spec:
            =(volumes):
              - X(hostPath): "null"
    - name: host-ports
      match: *pods
      validate:
        message: No container may listen on a port of the node.
        pattern:
          spec:
            containers:
              - =(ports):
                  - =(hostPort): 0
    - name: capabilities
      match: *pods
      preconditions:
        all:
          - key: "{{ request.operation }}"
            operator: NotEquals
            value: DELETE
      validate:
        message: A container may add only NET_BIND_SERVICE.
        foreach:
          - list: request.object.spec.[initContainers, containers][]
            deny:
              conditions:
                any:
                  - key: "{{ element.securityContext.capabilities.add || `[]` }}"
                    operator: AnyNotIn
                    value: [NET_BIND_SERVICE]
    - name: root
      match: *pods
      validate:
        message: A Pod that names its user must not name root, unless it has a user namespace.
        anyPattern:
          - spec:
              =(securityContext):
                =(runAsUser): ">0"
          - spec:
              hostUsers: false
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: conventions
spec:
  validationFailureAction: Enforce
  rules:
    - name: app-label
      match: &pods
        any:
          - resources:
              kinds: [Pod]
      validate:
        message: Name the application in the label app.
        pattern:
          metadata:
            labels:
              app: "?*"
    - name: fixed-tags
      match: *pods
      validate:
        message: Use a fixed tag.
        pattern:
          spec:
            containers:
              - image: "!*:latest & !*:latest@*"
    - name: priority
      match:
        any:
          - resources:
              kinds: [Pod]
              operations: [CREATE, UPDATE]
      validate:
        cel:
          expressions:
            - expression: "!object.spec.?priorityClassName.orValue('').startsWith('system-')"
              message: The system's priorities are not for applications.
