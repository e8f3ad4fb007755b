apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: gateways.stored.example.com }
spec:
  group: stored.example.com
  scope: Namespaced
  names: { plural: gateways, kind: Gateway }
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: { specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas }
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            status: { type: object, properties: { replicas: { type: integer } } }
            spec:
              type: object
              required: [mode]
              x-kubernetes-validations: [{ rule: self.replicas <= self.maxReplicas }]
              properties:
                mode: { type: string, enum: [fast, safe] }
                host: { type: string, format: hostname }
                owner: { type: string, format: email }
                address: { type: string, format: ipv4 }
                network: { type: string, format: cidr }
                link: { type: string, format: uri }
                key: { type: string, format: byte }
                since: { type: string, format: date-time }
                timeout: { type: string, format: duration }
                note:
                  { type: string, minLength: 1, maxLength: 63, pattern: "^[a-z]*$", nullable: true }
                replicas: { type: integer, format: int32 }
                maxReplicas: { type: integer, default: 5, maximum: 100 }
                share: { type: number, minimum: 0, exclusiveMinimum: true, multipleOf: 0.25 }
                surge: { x-kubernetes-int-or-string: true, pattern: "^[0-9]+%$" }
                tags:
                  { type: array, maxItems: 3, x-kubernetes-list-type: set, items: { type: string } }
                ports:
                  type: array
                  minItems: 1
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties: { name: { type: string }, port: { type: integer, maximum: 65535 } }
                limits: { type: object, maxProperties: 1, additionalProperties: { type: string } }
                source:
                  type: object
                  oneOf: [{ required: [file] }, { required: [url] }]
                  properties: { file: { type: string }, url: { type: string } }
                extra: { type: object, x-kubernetes-preserve-unknown-fields: true }
                template:
                  type: object
                  x-kubernetes-embedded-resource: true
                  x-kubernetes-preserve-unknown-fields: true
