apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: ovens.bakery.example }
spec:
  group: bakery.example
  scope: Namespaced
  names: { plural: ovens, kind: Oven }
  versions:
    # Takes anything, so that an Oven can be stored that does not fit v1.
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: { specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas }
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-validations: [{ rule: self.metadata.name != 'fridge' }]
          properties:
            status: { type: object, properties: { replicas: { type: integer, maximum: 9 } } }
            spec:
              type: object
              required: [fuel]
              x-kubernetes-validations:
                - {
                    rule: self.heat <= self.max__dash__heat,
                    messageExpression: "'too hot for ' + self.fuel",
                    fieldPath: .heat,
                  }
                - {
                    rule: "!has(self.note) || self.note != 'cold'",
                    reason: FieldValueForbidden,
                    message: ovens are hot,
                  }
              properties:
                fuel:
                  type: string
                  enum: [gas, wood, coal]
                  x-kubernetes-validations:
                    [
                      {
                        rule: self != 'coal' || oldSelf.hasValue(),
                        optionalOldSelf: true,
                        message: no new coal,
                      },
                    ]
                serial: { type: string, minLength: 2, maxLength: 12, pattern: "^[a-z]+-\\d$" }
                replicas: { type: integer, format: int32 }
                heat:
                  {
                    type: integer,
                    minimum: 0,
                    exclusiveMinimum: true,
                    maximum: 1000000,
                    multipleOf: 10,
                  }
                salt: { type: number, multipleOf: 0.1 }
                yeast: { type: number, multipleOf: 2.5 }
                flour: { type: number, minimum: 1.5 }
                eggs: { type: integer, multipleOf: 0.5 }
                loaves: { type: integer, format: int32 }
                crumbs: { type: number, format: float }
                rolls: { type: integer, minimum: 1.5 }
                grains: { type: integer, maximum: 9223372036854775807 }
                dust: { type: number, maximum: 1.0e+30 }
                max-heat: { type: integer }
                humidity: { type: number, x-kubernetes-validations: [{ rule: self * 2.0 <= 2.0 }] }
                vent:
                  { x-kubernetes-int-or-string: true, anyOf: [{ type: integer }, { type: string }] }
                note:
                  {
                    type: string,
                    nullable: true,
                    not: { enum: [broken] },
                    allOf: [{ minLength: 1 }],
                  }
                built:
                  {
                    type: string,
                    format: date-time,
                    x-kubernetes-validations: [{ rule: self.getFullYear() > 1900 }],
                  }
                modes:
                  type: array
                  minItems: 1
                  maxItems: 3
                  items: { type: string, maxLength: 9 }
                  x-kubernetes-list-type: set
                  x-kubernetes-validations:
                    [{ rule: self == oldSelf, message: modes are immutable }]
                racks:
                  type: array
                  maxItems: 9
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: { type: string }
                      load:
                        {
                          type: integer,
                          minimum: 0,
                          x-kubernetes-validations: [{ rule: self >= oldSelf }],
                        }
                timers:
                  type: object
                  minProperties: 1
                  maxProperties: 2
                  additionalProperties:
                    {
                      type: string,
                      format: duration,
                      x-kubernetes-validations: [{ rule: self < duration('2h') }],
                    }
                power:
                  type: object
                  properties: { mains: { type: boolean }, battery: { type: boolean } }
                  oneOf: [{ required: [mains] }, { required: [battery] }]
                manual:
                  {
                    type: object,
                    x-kubernetes-embedded-resource: true,
                    x-kubernetes-preserve-unknown-fields: true,
                  }
