const PODS = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE'],
  resources: ['pods'],
}

/** A policy with one apply configuration. A name like `shop/a` makes it a namespaced one. */
export function applying(key: string, expression: string, spec: object = {}, rule: object = {}) {
  const [name, namespace] = key.split('/').reverse()
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace ? 'Namespaced' : ''}MutatingPolicy`,
    metadata: { name, namespace },
    spec: {
      matchConstraints: { resourceRules: [{ ...PODS, ...rule }] },
      mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
      ...spec,
    },
  }
}

export function rewriting(from: string, to: string) {
  const container = `Object.spec.containers{name: c.name, image: c.image.replace('${from}', '${to}')}`
  return applying(
    'rewrite',
    `Object{spec: Object.spec{containers: object.spec.containers.map(c, ${container})}}`,
  )
}

/** `value` is an expression. */
export function labelling(key: string, label: string, value: string, spec: object = {}) {
  return applying(
    key,
    `Object{metadata: Object.metadata{labels: {'${label}': string(${value})}}}`,
    spec,
  )
}

/** Appends the last letter of its name to the label `trail`, each time that it runs. */
export function tracing(key: string, spec: object = {}) {
  return labelling(
    key,
    'trail',
    `object.metadata.?labels.?trail.orValue('') + '${key.at(-1)}'`,
    spec,
  )
}
