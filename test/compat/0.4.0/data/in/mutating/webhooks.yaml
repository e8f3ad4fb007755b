# Image verification of cluster prod, written by `countersign webhooks`.
# The URLs contain the cluster token: treat this file as a secret, and restrict who can read webhook configurations in the cluster.
# images in kube-node-lease and kube-system, and in namespaces labelled countersign.dev/break-glass, are not verified: restrict who can label namespaces
# ValidatingPolicies are not enforced in those namespaces either
# MutatingPolicies change nothing in those namespaces
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: mutate.countersign.dev
  labels:
    app.kubernetes.io/managed-by: countersign
    countersign.dev/cluster: prod
  annotations:
    admissions.enforcer/disabled: "true"
webhooks:
  - name: mpol-fail-49961f4a.mutate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/mpol/mutate/add-team/1c79b85e20e4-643d54371042-e3b0c44298fc-f59fea00e5a0-10.no-token.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - pods
        scope: "*"
      - apiGroups:
          - apps
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - daemonsets
          - deployments
          - replicasets
          - statefulsets
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - cronjobs
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - jobs
        scope: "*"
    failurePolicy: Fail
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    matchConditions:
      - name: countersign.dev/not-owned
        expression: "!(request.resource.group + '/' + request.resource.resource in ['apps/daemonsets', 'apps/deployments', 'apps/replicasets', 'apps/statefulsets', 'batch/cronjobs', 'batch/jobs']) || object == null || request.?subResource.orValue('') != '' || !object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
    reinvocationPolicy: Never
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
  - name: no-token.mpol-ignore.mutate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/mpol/mutate/no-token/1c79b85e20e4-643d54371042-e3b0c44298fc-4dbcf5ad1f10-01.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - pods
        scope: "*"
    failurePolicy: Ignore
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    matchConditions:
      - name: autogen-not-the-agent
        expression: request.operation == 'UPDATE' || (!((object.apiVersion == 'v1' && object.kind =='Pod')) || (object.metadata.name != "agent"))
    reinvocationPolicy: IfNeeded
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
  - name: nmpol-fail-172a82d0.mutate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/nmpol/mutate/shop-scheduler/1c79b85e20e4-643d54371042-e3b0c44298fc-e3b0c44298fc-10.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - pods
        scope: "*"
      - apiGroups:
          - apps
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - daemonsets
          - deployments
          - replicasets
          - statefulsets
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - cronjobs
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - jobs
        scope: "*"
    failurePolicy: Fail
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: In
          values:
            - shop
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    matchConditions:
      - name: countersign.dev/not-owned
        expression: "!(request.resource.group + '/' + request.resource.resource in ['apps/daemonsets', 'apps/deployments', 'apps/replicasets', 'apps/statefulsets', 'batch/cronjobs', 'batch/jobs']) || object == null || request.?subResource.orValue('') != '' || !object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
    reinvocationPolicy: Never
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
  - name: ivpol-fail-49961f4a.mutate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/ivpol/mutate/signed/1c79b85e20e4-643d54371042-e3b0c44298fc.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - pods
        scope: "*"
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
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - cronjobs
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - jobs
        scope: "*"
    failurePolicy: Fail
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    matchConditions:
      - name: countersign.dev/not-owned
        expression: "!(request.resource.group + '/' + request.resource.resource in ['apps/daemonsets', 'apps/deployments', 'apps/replicasets', 'apps/statefulsets', 'batch/cronjobs', 'batch/jobs']) || object == null || request.?subResource.orValue('') != '' || !object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
    reinvocationPolicy: IfNeeded
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: validate.countersign.dev
  labels:
    app.kubernetes.io/managed-by: countersign
    countersign.dev/cluster: prod
  annotations:
    admissions.enforcer/disabled: "true"
webhooks:
  - name: ivpol-fail-49961f4a.validate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/ivpol/validate/signed/1c79b85e20e4-643d54371042-e3b0c44298fc.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - pods
        scope: "*"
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
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - cronjobs
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
          - UPDATE
        resources:
          - jobs
        scope: "*"
    failurePolicy: Fail
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    matchConditions:
      - name: countersign.dev/not-owned
        expression: "!(request.resource.group + '/' + request.resource.resource in ['apps/daemonsets', 'apps/deployments', 'apps/replicasets', 'apps/statefulsets', 'batch/cronjobs', 'batch/jobs']) || object == null || request.?subResource.orValue('') != '' || !object.metadata.?ownerReferences.orValue([]).exists(owner, owner.?controller.orValue(false))"
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
  - name: vpol-fail-49961f4a.validate.countersign.dev
    clientConfig:
      url: https://localhost:25111/v1/prod/0123456789abcdef0123456789abcdef01234567/vpol/validate/has-team/1c79b85e20e4-643d54371042-e3b0c44298fc.hash.countersign.dev
      caBundle: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUJXRENCL3FBREFnRUNBZ0VCTUFvR0NDcUdTTTQ5QkFNQ01CRXhEekFOQmdOVkJBTU1CbU52YlhCaGREQWcKRncweU1EQXhNREV3TURBd01EQmFHQTh5TVRJd01ERXdNVEF3TURBd01Gb3dFVEVQTUEwR0ExVUVBd3dHWTI5dApjR0YwTUZrd0V3WUhLb1pJemowQ0FRWUlLb1pJemowREFRY0RRZ0FFYkxRbzIwcVZlMER0MDNMeWtlMlpsTEhqCnRxc3d2bjZwcGw3S3craEo3bFZtTTZIT0FSMDBrMlpXVStHWDNITEl1Q3JJaWQ0QzRwL3h5NkY1UHdpTnBxTkYKTUVNd0ZBWURWUjBSQkEwd0M0SUpiRzlqWVd4b2IzTjBNQXdHQTFVZEV3UUZNQU1CQWY4d0hRWURWUjBPQkJZRQpGQXIrK3dTU2JDTU1kbzNENDdSWWljbkIyWGRvTUFvR0NDcUdTTTQ5QkFNQ0Ewa0FNRVlDSVFESDBTQ1lXUGI0CnFvZWxBT2JYdWZjaXNmQlpyV2JKZEdDV3R5K05aNWcyVEFJaEFLbnUxNzVHc0x6aW14M2FyNUluQTY5MytHb1IKakxOQml2ZVc0WEdldkVjOQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==
    rules:
      - apiGroups:
          - ""
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - pods
        scope: "*"
      - apiGroups:
          - apps
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - daemonsets
          - deployments
          - replicasets
          - statefulsets
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - cronjobs
        scope: "*"
      - apiGroups:
          - batch
        apiVersions:
          - v1
        operations:
          - CREATE
        resources:
          - jobs
        scope: "*"
    failurePolicy: Fail
    matchPolicy: Equivalent
    namespaceSelector:
      matchExpressions:
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            - kube-node-lease
            - kube-system
        - key: countersign.dev/break-glass
          operator: DoesNotExist
    objectSelector: {}
    sideEffects: NoneOnDryRun
    timeoutSeconds: 25
    admissionReviewVersions:
      - v1
