apiVersion: kyverno.io/v1
kind: ClusterPolicy
metadata: {name: fixed-tags}
spec:
  rules:
    - name: no-latest
      match: {any: [{resources: {kinds: [Pod]}}]}
      validate:
        failureAction: Enforce
        message: Use a fixed tag.
        pattern: {spec: {containers: [{image: "!*:latest"}]}}
---
apiVersion: kyverno.io/v1
kind: Policy
metadata: {name: host, namespace: shop}
spec:
  rules:
    - name: no-network
      match: {any: [{resources: {kinds: [Pod]}}]}
      validate:
        failureAction: Audit
        message: Do not use the host's network.
        deny:
          conditions:
            any: [{key: "{{ request.object.spec.hostNetwork || `false` }}", operator: Equals, value: true}]
---
apiVersion: kyverno.io/v2
kind: PolicyException
metadata: {name: tools, namespace: shop}
spec:
  exceptions: [{policyName: fixed-tags, ruleNames: [no-latest]}]
  match: {any: [{resources: {kinds: [Pod], names: [tool]}}]}
