import type { JsonObject } from '#shared/json.ts'

/** The CRD of the kind Gadget in example.com. Versions are served, and named v1, v2 and so on. */
export function gadgets(...versions: JsonObject[]): JsonObject {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'gadgets.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'gadgets', kind: 'Gadget' },
      versions: versions.map((version, index) => ({
        name: `v${index + 1}`,
        served: true,
        storage: index === 0,
        ...withSpec({ type: 'object' }),
        ...version,
      })),
    },
  }
}

/** A version whose `spec` has this schema. */
export function withSpec(spec: JsonObject): JsonObject {
  return { schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } }
}
