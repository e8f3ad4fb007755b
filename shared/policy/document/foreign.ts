import { valueAt } from '../../json/fields.ts'
import { isRecord } from '../../json.ts'
import { own } from './shape.ts'

/** The system whose kind of policy this is, if `countersign migrate` reads that kind. */
export function migratableKind(
  value: Record<string, unknown>,
): 'kyverno' | 'policy-controller' | undefined {
  const [apiVersion, name] = [own(value, 'apiVersion'), own(value, 'kind')]
  if (typeof apiVersion !== 'string' || typeof name !== 'string') return undefined
  const kind = `${apiVersion.split('/')[0]}/${name}`
  if (kind === 'kyverno.io/ClusterPolicy' || kind === 'kyverno.io/Policy') return 'kyverno'
  return kind === 'policy.sigstore.dev/ClusterImagePolicy' ? 'policy-controller' : undefined
}

/** Where Helm values have Connaisseur's configuration: at the top, or below the name of a subchart. */
export function connaisseurPath(value: Record<string, unknown>): string[] | undefined {
  if (own(value, 'kind') !== undefined) return undefined
  return [['application'], [], ['connaisseur', 'application'], ['connaisseur']].find((path) => {
    const section = path.reduce<unknown>((at, step) => (isRecord(at) ? own(at, step) : at), value)
    return (
      isRecord(section) &&
      ['validators', 'policy'].some((name) => Array.isArray(own(section, name)))
    )
  })
}

/** The end of a message about an object that `countersign migrate` translates; otherwise empty. */
export function migrateAdvice(value: Record<string, unknown>): string {
  const kind = migratableKind(value)
  if (kind !== 'kyverno')
    return kind || connaisseurPath(value) ? '; countersign migrate translates it' : ''
  const rules = valueAt(value, 'spec', 'rules')
  const has = (type: string) =>
    Array.isArray(rules) && rules.some((rule) => valueAt(rule, type) !== undefined)
  if (has('verifyImages')) return '; countersign migrate translates it'
  return has('validate') ? '; countersign migrate --validate translates it' : ''
}
