import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { isExported, type Origin } from './notes.ts'

/**
 * Matches a Flux variable, and also the escaped form `$${name}`, which Flux rewrites too. It does
 * not match Kyverno's `${{ … }}`.
 */
const VARIABLE = /\$\{#?([A-Za-z_]\w*)/

const OPT_OUT = 'kustomize.toolkit.fluxcd.io/substitute'

/** The labels and annotations that change what Kyverno does. The others are only copied. */
const READ_KEYS = /^(pod-policies|cleanup)\.kyverno\.io\//

interface FluxVariable {
  name: string
  at: Origin
}

/** The first `${name}` in a value of an object from Git, where `at` is the place of that value. */
export function findFluxVariable(value: unknown, at: Origin): FluxVariable | undefined {
  const metadata = valueAt(at.object.value, 'metadata')
  const optsOut = ['labels', 'annotations'].some(
    (field) => textAt(metadata, field, OPT_OUT) === 'disabled',
  )
  // Flux has already substituted the variables of an object that was exported from a cluster.
  return isExported(at) || optsOut || !VARIABLE.test(JSON.stringify(value) ?? '')
    ? undefined
    : locate(value, at)
}

function locate(value: unknown, at: Origin): FluxVariable | undefined {
  if (typeof value === 'string') {
    const name = VARIABLE.exec(value)?.[1]
    return name === undefined ? undefined : { name, at }
  }
  const entries = Array.isArray(value) ? value.entries() : Object.entries(value ?? {})
  for (const [step, each] of entries) {
    const found = locate(step, at.at(step)) ?? locate(each, at.at(step))
    if (found) return found
  }
  return undefined
}

/** Returns a wildcard pattern that matches the name whatever values its variables get. */
export function toWildcards(name: string): string {
  return name.replace(/\$\{.*\}/s, '*')
}

export function describeFluxVariable({ name }: FluxVariable): string {
  return `this has the Flux variable \${${name}}, whose value is not known`
}

/** Reports the part at `at` as omitted if it has a Flux variable, and then returns true. */
export function reportFluxVariable(value: unknown, at: Origin): boolean {
  const found = findFluxVariable(value, at)
  if (found === undefined) return false
  const message = describeFluxVariable(found)
  at.notes.push({ level: 'omitted', ...found.at.place, message, variable: found.name })
  return true
}

/**
 * Returns the fields that affect an object's behavior, to be searched for Flux variables. It leaves
 * out a policy's rules, which are searched one by one.
 */
export function getDecidingFields({ object: { value } }: Origin): object {
  const keep = (field: string, isKept: (key: string) => boolean, holder: unknown = value) => {
    const map = valueAt(holder, field)
    return Object.fromEntries(
      Object.entries(isRecord(map) ? map : {}).filter(([key]) => isKept(key)),
    )
  }
  return {
    metadata: {
      ...keep('metadata', (key) => key === 'name' || key === 'namespace'),
      labels: keep('labels', (key) => READ_KEYS.test(key), value.metadata ?? {}),
      annotations: keep('annotations', (key) => READ_KEYS.test(key), value.metadata ?? {}),
    },
    spec: keep('spec', (key) => key !== 'rules'),
    data: keep('data', (key) => key === 'no-match-policy'),
  }
}
