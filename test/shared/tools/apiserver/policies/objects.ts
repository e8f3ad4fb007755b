import type { ChainResult } from '#shared/tools/apiserver/types.ts'

const GROUP = 'admissionregistration.k8s.io'

export function configMap(name: string, data: object = {}, metadata: object = {}) {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ...metadata }, data }
}

/** The request of most tests. */
export const CREATE = { object: configMap('settings', { mode: 'fast' }) }

/** Costs just over 700,000 and takes no time. */
export const COSTLY =
  "authorizer.path('/a').check('get').allowed() == authorizer.path('/b').check('get').allowed()"
export const BROKEN = 'object.absent == 1'
export const BROKEN_TEXT = `expression '${BROKEN}' resulted in error: no such key: absent`
export const OUT_OF_BUDGET =
  'validation failed due to running out of cost budget, no further validation rules will be run'

/** `matchConstraints` for everything, unless narrowed. */
export function matching(rule: object = {}) {
  return {
    resourceRules: [
      { apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'], ...rule },
    ],
  }
}

export function conditions(...expressions: string[]) {
  return { matchConditions: expressions.map((expression, at) => ({ name: `c${at}`, expression })) }
}

export function validations(...expressions: string[]) {
  return { validations: expressions.map((expression) => ({ expression })) }
}

export function mutations(...expressions: string[]) {
  const mutation = (expression: string) =>
    expression.startsWith('Object')
      ? { patchType: 'ApplyConfiguration', applyConfiguration: { expression } }
      : { patchType: 'JSONPatch', jsonPatch: { expression } }
  return { mutations: expressions.map(mutation) }
}

/** A policy and its binding `<name>-all`. */
export function validating(spec: object, binding: object = {}, name = 'guard') {
  const type = { apiVersion: `${GROUP}/v1`, kind: 'ValidatingAdmissionPolicy' }
  return bound(
    type,
    name,
    { ...validations('false'), ...spec },
    { validationActions: ['Deny'], ...binding },
  )
}

export function mutating(spec: object, binding: object = {}, name = 'fill') {
  const type = { apiVersion: `${GROUP}/v1beta1`, kind: 'MutatingAdmissionPolicy' }
  return bound(type, name, { reinvocationPolicy: 'Never', ...spec }, binding)
}

function bound(
  type: { kind: string },
  name: string,
  spec: object,
  binding: object,
): [object, object] {
  return [
    { ...type, metadata: { name }, spec: { matchConstraints: matching(), ...spec } },
    {
      ...type,
      kind: `${type.kind}Binding`,
      metadata: { name: `${name}-all` },
      spec: { policyName: name, ...binding },
    },
  ]
}

/** `admitted`, or the message without the names of object, policy and binding. */
export function causeOf({ verdict, status }: ChainResult): string {
  return verdict === 'refused' ? status.message.replace(/^.*? denied request: /, '') : verdict
}

export function policySteps({ steps }: ChainResult) {
  return steps.filter(({ stage }) => stage.endsWith('-policy'))
}

export function reasonsOf(result: ChainResult): string[] {
  return policySteps(result).map(({ outcome, reason }) => `${outcome}: ${reason}`)
}
