import { expect } from 'vitest'
import { valueAt } from '#shared/json/fields.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import type { CompiledPolicy, PolicyError } from '#shared/policy/types.ts'

/** A PEM public key (P-256) that nobody signs with. */
export const PEM = `-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEf/1/Oj3Y4yXhHmgKFL31qx94T8EC
wXE2dmhOgRncIXTGLuQeK0vEvn3tV+zuYSXuT/Ax2WMxdbjZrWV4ivqvpg==
-----END PUBLIC KEY-----
`

/** An attestor as a document has it. */
export function keyAttestor(name: string, key: object = { data: PEM }) {
  return { name, cosign: { key, ctlog: { insecureIgnoreTlog: true } } }
}

export const POD_RULE = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['CREATE', 'UPDATE'],
  resources: ['pods', 'pods/ephemeralcontainers'],
}

/** A policy with only `POD_RULE` compiles to one policy, without variants for workloads. */
function withoutAutogen<Spec extends object>(spec: Spec): Spec {
  const rules = valueAt(spec, 'matchConstraints', 'resourceRules')
  const isPlain = Array.isArray(rules) && valueAt(rules[0], 'resources') === POD_RULE.resources
  return isPlain ? { autogen: { podControllers: { controllers: [] } }, ...spec } : spec
}

/** A document that loads without an error or a note, its spec changed as a test needs it; undefined takes a field away. */
export function policyDocument(spec: object = {}, name = 'must-sign') {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'ImageValidatingPolicy',
    metadata: { name },
    spec: withoutAutogen({
      matchConstraints: { resourceRules: [POD_RULE] },
      attestors: [keyAttestor('release')],
      validations: [{ expression: 'true' }],
      ...spec,
    }),
  }
}

/** Loads documents as one JSON file each. */
export function load(documents: readonly object[], options?: LoadOptions) {
  const files = documents.map((document, index) => ({
    name: `${index}.json`,
    text: JSON.stringify(document),
  }))
  return loadPolicies(files, options)
}

/** The compiled policy of a document that must load without an error. */
export async function compiledPolicy(spec: object = {}, name?: string): Promise<CompiledPolicy> {
  const { policies, errors } = await load([policyDocument(spec, name)], { kmsRegion: 'eu-west-1' })
  expect(errors).toEqual([])
  return policies[0]!
}

/** Errors without their places. */
export function said(errors: readonly PolicyError[]) {
  return errors.map(({ code, path, message }) => ({ code, path, message }))
}

/** Errors on one line each: `file:line:column CODE path: message`. */
export function listed(errors: readonly PolicyError[]): string[] {
  return errors.map(
    ({ file, line, column, code, path, message }) =>
      `${file}:${line}:${column} ${code} ${path}: ${message}`,
  )
}

/** A ValidatingPolicy about Pods. A name like `shop/rule` makes it a namespaced one. */
export function validatingDocument(spec: object = {}, key = 'rule') {
  const [name, namespace] = key.split('/').reverse()
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace === undefined ? '' : 'Namespaced'}ValidatingPolicy`,
    metadata: { name, namespace },
    spec: withoutAutogen({
      matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
      validations: [{ expression: 'true' }],
      ...spec,
    }),
  }
}
