# The ten rules that Kyverno has enforced in the story's cluster. Every workload passes them, and
# rules.ts has a Pod that breaks each one alone. So the others forbid only what Pod Security allows.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: pod-security
spec:
  validationFailureAction: Enforce
  rules:
    - name: baseline
      match:
        any:
          - resources:
              kinds: [Pod]
      exclude:
        any:
          - resources:
              namespaces: [networking]
      validate:
        podSecurity:
          level: baseline
          version: latest
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: isolation
spec:
  validationFailureAction: Enforce
  rules:
    - name: escalation
      match: &pods
        any:
          - resources:
              kinds: [Pod]
      validate:
        message: No container may ask to gain privileges.
        pattern:
          spec:
            =(initContainers): &unprivileged
              - =(securityContext):
                  =(allowPrivilegeEscalation): "false"
            containers: *unprivileged
    - name: shared-processes
      match: *pods
      exclude:
        any:
          - resources:
              namespaces: [debugging]
      validate:
        message: Only the containers of a Pod for debugging may see each other's processes.
        pattern:
          spec:
            =(shareProcessNamespace): "false"
    - name: nfs
      match: *pods
      validate:
        message: No volume may name an NFS server.
        pattern:
          spec:
            =(volumes):
              - X(nfs): "null"
    - name: protocols
      match: *pods
      validate:
        message: No container may listen for SCTP.
        pattern:
          spec:
            containers:
              - =(ports):
                  - =(protocol): "!SCTP"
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
