# policies/use-cache.yaml
apiVersion: policies.kyverno.io/v1
kind: MutatingPolicy
metadata:
  name: use-cache
spec:
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [pods]
  evaluation:
    # Kubernetes treats each item of imagePullSecrets as atomic.
    useServerSideApply: true
  variables:
    - { name: origin, expression: "'registry.example.com/'" }
    - { name: cache, expression: "'cache.example.com/'" }
    - name: containers
      expression: object.spec.containers.filter(c, c.image.startsWith(variables.origin))
    - name: initContainers
      expression: object.spec.?initContainers.orValue([]).filter(c, c.image.startsWith(variables.origin))
  matchConditions:
    - name: pulls-from-origin
      expression: size(variables.containers) + size(variables.initContainers) > 0
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: >-
          Object{spec: Object.spec{
            containers: variables.containers.map(c, Object.spec.containers{
              name: c.name, image: c.image.replace(variables.origin, variables.cache, 1)}),
            initContainers: variables.initContainers.map(c, Object.spec.initContainers{
              name: c.name, image: c.image.replace(variables.origin, variables.cache, 1)}),
            imagePullSecrets: [Object.spec.imagePullSecrets{name: 'cache-login'}]
          }}
