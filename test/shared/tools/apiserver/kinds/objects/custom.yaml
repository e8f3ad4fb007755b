a required field is there:
  of: oven
  with: { spec.fuel: null }
  refused: "spec.fuel: Required value"
a value is one of its enum:
  of: oven
  with: { spec.fuel: oil }
  refused: 'supported values: "gas", "wood", "coal"'
a wrong type keeps the rules from running:
  of: oven
  with: { spec.heat: high }
  refused: some validation rules were not checked
a fraction is no integer:
  of: oven
  with: { spec.max-heat: 250.5 }
  refused: 'must be of type integer: "number"'
a list is no text:
  of: oven
  with: { spec.serial: [a] }
  refused: 'must be of type string: "array"'
a boolean is neither integer nor text:
  of: oven
  with: { spec.vent: true }
  refused: must be of type integer,string
a text matches its pattern:
  of: oven
  with: { spec.serial: AB }
  refused: should match
a text has a longest length:
  of: oven
  with: { spec.serial: x*13 }
  refused: Too long
a text has its format:
  of: oven
  with: { spec.built: yesterday }
  refused: must be of type date-time
a number has bounds and steps:
  of: oven
  with: { spec.heat: 1000001 }
  refused: should be a multiple of 10
a list has a largest size:
  of: oven
  with: { spec.modes: [a, b, c, d] }
  refused: "Too many: 4"
a map has a largest size:
  of: oven
  with: { spec.timers: { a: 1m, b: 1m, c: 1m } }
  refused: "Too many: 3"
oneOf takes only one:
  of: oven
  with: { spec.power.battery: true }
  refused: Found 2 valid alternatives
not excludes a value:
  of: oven
  with: { spec.note: broken }
  refused: must not validate the schema
a set has no duplicates:
  of: oven
  with: { spec.modes: [a, a, a] }
  refused: 'spec.modes[1]: Duplicate value: "a"'
a map list has each key once:
  of: oven
  with: { spec.racks.1: { name: top } }
  refused: 'Duplicate value: {"name":"top"}'
an embedded object has a kind:
  of: oven
  with: { spec.manual.kind: null }
  refused: "spec.manual.kind: Required value"
a status has its schema:
  of: oven
  update: { status.replicas: 10 }
  via: status
  refused: "status.replicas: Invalid value: 10"
a rule at the root sees the name:
  of: oven
  with: { metadata.name: fridge }
  refused: "failed rule: self.metadata.name"
a rule chooses its path and computes its message:
  of: oven
  with: { spec.heat: 260 }
  refused: 'spec.heat: Invalid value: "object": too hot for gas'
a rule chooses its reason:
  of: oven
  with: { spec.note: cold }
  refused: "spec: Forbidden: ovens are hot"
a rule that cannot be evaluated refuses:
  of: oven
  with: { spec.heat: null }
  refused: "no such key: heat evaluating rule"
a whole number is a double where the schema says so:
  of: oven
  with: { spec.humidity: 1 }
a duration is compared as one:
  of: oven
  with: { spec.timers.bread: 3h }
  refused: 'spec.timers[bread]: Invalid value: "string": failed rule'
a duration may be in words:
  of: oven
  with: { spec.timers.bread: 5 minutes }
an optional oldSelf is empty on creation:
  of: oven
  with: { spec.fuel: coal }
  refused: no new coal
an optional oldSelf has a value on update:
  of: oven
  update: { spec.fuel: coal }
a transition rule compares with the stored value:
  of: oven
  update: { spec.modes: [bake] }
  refused: modes are immutable
a set is the same in another order:
  of: oven
  update: { spec.modes: [grill, bake] }
the items of a map list are paired by key:
  of: oven
  update: { spec.racks: [{ name: low, load: 0 }, { name: top, load: 0 }] }
  refused: "is invalid: spec.racks[1].load"
an invalid value may stay:
  of: oven
  with: { apiVersion: bakery.example/v1alpha1, spec.serial: AB, spec.racks.0.load: -1 }
  update: { spec.racks.1: { name: low } }
an invalid value may not become another:
  of: oven
  with: { apiVersion: bakery.example/v1alpha1, spec.serial: AB }
  update: { spec.serial: CD }
  refused: should match
a rule that an unchanged value breaks is a warning:
  of: oven
  with: { apiVersion: bakery.example/v1alpha1, spec.humidity: 1.5 }
  update: { spec.heat: 210 }
  warns: [failed rule]
a deprecated version is a warning:
  of: oven
  with: { apiVersion: bakery.example/v1alpha1 }
  warns: [use bakery.example/v1 Oven]
a CRD is named after its plural and group:
  of: definition
  with: { spec.names.plural: pans }
  refused: must be spec.names.plural
a CRD has a schema:
  of: definition
  with: { spec.versions.0.schema: null }
  refused: "openAPIV3Schema: Required value"
a CRD has one storage version:
  of: definition
  with: { spec.versions.0.storage: false }
  refused: exactly one version marked as storage
the fields of a CRD have types:
  of: definition
  with: { spec.versions.0.schema.openAPIV3Schema.properties.size: {} }
  refused: must not be empty for specified object fields
the patterns of a CRD are RE2:
  of: definition
  with:
    spec.versions.0.schema.openAPIV3Schema.properties.size: { type: string, pattern: (?=a) }
  refused: must be a valid regular expression
the rules of a CRD are type-checked:
  of: definition
  with:
    spec.versions.0.schema.openAPIV3Schema.x-kubernetes-validations: [{ rule: self.buns > 0 }]
  refused: undefined field 'buns'
a group of Kubernetes needs approval:
  of: definition
  with: { metadata.name: trays.bakery.k8s.io, spec.group: bakery.k8s.io }
  refused: protected groups
a version that was stored stays:
  of: definition
  with: { metadata.name: trays.cafe.example, spec.group: cafe.example }
  update: { spec.versions.0.name: v2 }
  refused: status.storedVersions[0]
a fraction can be a multiple of a fraction:
  of: oven
  with: { spec.salt: 0.5 }
an integer cannot, since the factor is cut to zero:
  of: oven
  with: { spec.salt: 1 }
  refused: must be positive
an integer is a multiple of the whole part of a factor:
  of: oven
  with: { spec.yeast: 5 }
  refused: should be a multiple of 2
an integer need only reach the whole part of a minimum:
  of: oven
  with: { spec.flour: 1 }
nothing passes an integer schema with a fractional factor:
  of: oven
  with: { spec.eggs: 1 }
  refused: must be positive
the largest int32 fits its format:
  of: oven
  with: { spec.loaves: 2147483647 }
an int32 may overflow:
  of: oven
  with: { spec.loaves: 2147483648 }
a float may overflow:
  of: oven
  with: { spec.crumbs: 1.5e+39 }
an integer may have a fractional minimum:
  of: oven
  with: { spec.rolls: 2 }
a default fits its schema:
  of: definition
  with: { spec.versions.0.schema.openAPIV3Schema.properties.rolls.default: [1] }
  refused: must be of type string
a default passes the rules:
  of: definition
  with: { spec.versions.0.schema.openAPIV3Schema.properties.rolls.default: [] }
  refused: failed rule
a default has no unknown fields:
  of: definition
  with:
    { spec.versions.0.schema.openAPIV3Schema.properties.tin: { type: object, default: { a: 1 } } }
  refused: must not have unknown fields
a branch gives no type:
  of: definition
  with: { spec.versions.0.schema.openAPIV3Schema.properties.rolls.anyOf: [{ type: array }] }
  refused: must be empty to be structural
metadata is not described:
  of: definition
  with:
    {
      spec.versions.0.schema.openAPIV3Schema.properties.metadata:
        { type: object, description: about },
    }
  refused: metadata is implicitly specified
the key of a map list is required or has a default:
  of: definition
  with:
    spec.versions.0.schema.openAPIV3Schema.properties.tins:
      type: array
      x-kubernetes-list-type: map
      x-kubernetes-list-map-keys: [name]
      items: { type: object, properties: { name: { type: string } } }
  refused: must have a default or be a required property
the items of a set have no oldSelf:
  of: definition
  with:
    {
      spec.versions.0.schema.openAPIV3Schema.properties.rolls.items.x-kubernetes-validations:
        [{ rule: oldSelf.size() > 0 }],
    }
  refused: uncorrelatable portion
a rule needs a type:
  of: definition
  with:
    spec.versions.0.schema.openAPIV3Schema.properties.any:
      { x-kubernetes-preserve-unknown-fields: true, x-kubernetes-validations: [{ rule: "true" }] }
  refused: failed to construct type information
the path of a rule exists:
  of: definition
  with:
    {
      spec.versions.0.schema.openAPIV3Schema.properties.rolls.x-kubernetes-validations.0.fieldPath: .size,
    }
  refused: must be a valid path
a column has a path:
  of: definition
  with: { spec.versions.0.additionalPrinterColumns: [{ name: a, type: string, jsonPath: a }] }
  refused: must be a simple json path
a list is not selectable:
  of: definition
  with: { spec.versions.0.selectableFields: [{ jsonPath: .rolls }] }
  refused: must point to a field of type string
conversion by webhook names one:
  of: definition
  with: { spec.conversion.strategy: Webhook }
  refused: required when strategy is set to Webhook
pruning is not turned off:
  of: definition
  with: { spec.preserveUnknownFields: true }
  refused: cannot set to true
