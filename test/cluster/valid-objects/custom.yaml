apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: queues.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { plural: queues, kind: Queue, shortNames: [qu], categories: [all] }
  conversion:
    strategy: Webhook
    webhook:
      conversionReviewVersions: [v1]
      clientConfig: { service: { namespace: shop, name: convert } }
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: { specReplicasPath: .spec.size, statusReplicasPath: .status.size }
      additionalPrinterColumns: [{ name: Size, type: integer, jsonPath: .spec.size }]
      selectableFields: [{ jsonPath: .spec.size }]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            metadata: { type: object }
            spec:
              type: object
              default: { size: 2 }
              properties:
                size: { type: integer, minimum: 1, default: 1 }
    - name: v1beta1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: use v1
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: shapes.example.k8s.io
  annotations: { api-approved.kubernetes.io: unapproved }
spec:
  group: example.k8s.io
  scope: Cluster
  names: { plural: shapes, kind: Shape }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          oneOf: [{ required: [ports], properties: { tags: { maxItems: 3 } } }]
          properties:
            ports:
              type: array
              x-kubernetes-list-type: map
              x-kubernetes-list-map-keys: [name]
              items: { type: object, required: [name], properties: { name: { type: string } } }
            tags:
              { type: array, x-kubernetes-list-type: set, items: { type: string, pattern: "^a" } }
            size: { x-kubernetes-int-or-string: true, anyOf: [{ type: integer }, { type: string }] }
            limits: { type: object, additionalProperties: { type: string } }
            template:
              type: object
              x-kubernetes-embedded-resource: true
              x-kubernetes-preserve-unknown-fields: true
---
apiVersion: stored.example.com/v1
kind: Gateway
metadata: { name: edge }
spec:
  mode: fast
  host: edge.example.com
  owner: ada@example.com
  address: 192.0.2.1
  since: "2024-01-02T03:04:05Z"
  timeout: 30s
  replicas: 2
  share: 0.5
  surge: 10%
  tags: [a, b]
  ports: [{ name: http, port: 80 }]
  limits: { cpu: one }
  source: { file: a }
  extra: { anything: [1] }
  template: { apiVersion: v1, kind: ConfigMap, metadata: { name: a, labels: { app: web } } }
