# What a user of Kyverno has before `countersign migrate --validate`.
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: no-latest
spec:
  rules:
    - name: tags
      match:
        any:
          - resources:
              kinds: [Pod]
      preconditions:
        all:
          - key: "{{ request.object.metadata.labels.app || '' }}"
            operator: NotEquals
            value: sandbox
          - key: "{{ request.object.spec.containers[].name }}"
            operator: AnyIn
            value: [app, worker]
      validate:
        failureAction: Enforce
        failureActionOverrides:
          - action: Audit
            namespaces: [lab-*]
        message: Use a tag other than latest.
        pattern:
          spec:
            containers:
              - image: "!*:latest"
            =(ephemeralContainers):
              - image: "!*:latest"
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: no-beta
spec:
  rules:
    - name: tags
      match:
        any:
          - resources:
              kinds: [Pod]
      validate:
        failureAction: Enforce
        message: Use a released tag.
        pattern:
          spec:
            containers:
              - image: "!*:beta"
---
apiVersion: kyverno.io/v2
kind: PolicyException
metadata:
  name: legacy
  namespace: default
spec:
  exceptions:
    - policyName: no-latest
      ruleNames: [tags, autogen-tags]
  match:
    any:
      - resources:
          kinds: [Pod, Deployment]
          names: [legacy*]
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: settings
spec:
  validationFailureAction: Enforce
  background: false
  rules:
    - name: owner
      match:
        any:
          - resources:
              kinds: [ConfigMap]
              selector:
                matchLabels:
                  shared: "yes"
              namespaceSelector:
                matchLabels:
                  stage: production
      validate:
        allowExistingViolations: false
        message: Name the owner.
        pattern:
          data:
            owner: "?*"
    - name: region
      match:
        any:
          - resources:
              kinds: [ConfigMap]
              operations: [UPDATE]
      validate:
        message: The region cannot change.
        deny:
          conditions:
            any:
              - key: "{{ request.object.data.region || '' }}"
                operator: NotEquals
                value: "{{ request.oldObject.data.region || '' }}"
    - name: keep
      match:
        any:
          - resources:
              kinds: [ConfigMap]
              operations: [DELETE]
              selector:
                matchLabels:
                  keep: "yes"
      validate:
        message: "{{ request.oldObject.metadata.name }} has to stay."
        deny: {}
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: access
spec:
  validationFailureAction: Enforce
  background: false
  rules:
    - name: verbs
      match:
        any:
          - resources:
              kinds: [ClusterRole]
      exclude:
        any:
          - subjects:
              - kind: Group
                name: platform
              - kind: ServiceAccount
                namespace: default
                name: installer
      validate:
        message: A role may not escalate.
        deny:
          conditions:
            any:
              - key: escalate
                operator: AnyIn
                value: "{{ request.object.rules[].verbs[] || `[]` }}"
    - name: exec
      match:
        any:
          - resources:
              kinds: [Pod/exec]
      validate:
        message: No shell in {{ request.name }}.
        deny:
          conditions:
            any:
              - key: "{{ request.object.command }}"
                operator: AnyIn
                value: [sh, bash]
---
apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata:
  name: sizes
spec:
  validationFailureAction: Enforce
  rules:
    - name: gadgets
      match:
        any:
          - resources:
              kinds: [Gadget]
      preconditions: &unless-exempt
        all:
          - key: "{{ request.object.spec.plan || 'basic' }}"
            operator: Equals
            value: basic
      validate: &at-most-three
        message: The size is at most 3.
        pattern:
          spec:
            size: <=3
    - name: widgets
      match:
        any:
          - resources:
              kinds: [Widget]
      preconditions: *unless-exempt
      validate: *at-most-three
