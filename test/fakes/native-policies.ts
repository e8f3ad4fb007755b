import type { JsonObject } from '#shared/json.ts'

const apiVersion = 'admissionregistration.k8s.io/v1'

export interface NativeOptions {
  name?: string
  resource?: 'pods' | 'jobs'
  /** Further members of the policy's spec. */
  spec?: JsonObject
  /** Further members of the binding's spec. */
  binding?: JsonObject
}

function withBinding(kind: string, own: JsonObject, options: NativeOptions): JsonObject[] {
  const { name = 'native', resource = 'pods', spec, binding } = options
  const rule = {
    apiGroups: [resource === 'jobs' ? 'batch' : ''],
    apiVersions: ['v1'],
    operations: ['CREATE'],
    resources: [resource],
  }
  const matchConstraints = { resourceRules: [rule] }
  return [
    { apiVersion, kind, metadata: { name }, spec: { matchConstraints, ...own, ...spec } },
    {
      apiVersion,
      kind: `${kind}Binding`,
      metadata: { name },
      spec: { policyName: name, ...binding },
    },
  ]
}

/** A ValidatingAdmissionPolicy with one validation, and a binding that denies. */
export function requiring(expression: string, options: NativeOptions = {}): JsonObject[] {
  const binding = { validationActions: ['Deny'], ...options.binding }
  const validations = [{ expression }]
  return withBinding('ValidatingAdmissionPolicy', { validations }, { ...options, binding })
}

/** A MutatingAdmissionPolicy with one apply configuration, and its binding. */
export function changing(expression: string, options: NativeOptions = {}): JsonObject[] {
  const mutations = [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }]
  return withBinding('MutatingAdmissionPolicy', { reinvocationPolicy: 'Never', mutations }, options)
}

/** A MutatingAdmissionPolicy that replaces one image in every container. */
export function replacing(from: string, to: string, options?: NativeOptions): JsonObject[] {
  const container = `Object.spec.containers{name: c.name, image: c.image == '${from}' ? '${to}' : c.image}`
  return changing(
    `Object{spec: Object.spec{containers: object.spec.containers.map(c, ${container})}}`,
    options,
  )
}
