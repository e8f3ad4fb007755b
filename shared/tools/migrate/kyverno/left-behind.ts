import { textAt, valueAt } from '#shared/json/fields.ts'
import { Origin } from '../notes.ts'
import type { MigrationOptions } from '../plan.ts'

/** Kyverno deletes an object with this label at a date, or some time after its creation. */
export const TTL = 'cleanup.kyverno.io/ttl'

/** A policy that has no rules of its own to translate, and does what only Kyverno can. */
interface BackgroundPolicy {
  type: 'mutate' | 'generate' | 'cleanup'
  advice: string
}

const GENERATING: BackgroundPolicy = {
  type: 'generate',
  advice: 'Countersign creates no objects: keep this policy in Kyverno',
}

const DELETING: BackgroundPolicy = {
  type: 'cleanup',
  advice: 'Countersign deletes no objects: keep this policy in Kyverno',
}

const MUTATING_EXISTING: BackgroundPolicy = {
  type: 'mutate',
  advice: 'Countersign changes no existing objects: keep this policy in Kyverno',
}

function replacedBy(kind: string): BackgroundPolicy {
  const advice = `Countersign deletes no objects: rewrite this policy as a ${kind} for Kyverno`
  return { type: 'cleanup', advice }
}

const BY_KIND = new Map([
  ['kyverno.io/ClusterCleanupPolicy', replacedBy('DeletingPolicy')],
  ['kyverno.io/CleanupPolicy', replacedBy('NamespacedDeletingPolicy')],
  ['policies.kyverno.io/GeneratingPolicy', GENERATING],
  ['policies.kyverno.io/NamespacedGeneratingPolicy', GENERATING],
  ['policies.kyverno.io/DeletingPolicy', DELETING],
  ['policies.kyverno.io/NamespacedDeletingPolicy', DELETING],
])

function toGroupKind(value: Record<string, unknown>): string {
  return `${textAt(value, 'apiVersion')?.split('/')[0]}/${textAt(value, 'kind')}`
}

/** What a policy does outside admission, if it is one that needs Kyverno's controllers. */
export function findBackgroundPolicy(value: Record<string, unknown>): BackgroundPolicy | undefined {
  const kind = toGroupKind(value)
  if (!/^policies\.kyverno\.io\/(Namespaced)?MutatingPolicy$/.test(kind)) return BY_KIND.get(kind)
  const changesExisting =
    valueAt(value, 'spec', 'evaluation', 'mutateExisting', 'enabled') === true ||
    ['targetMatchConstraints', 'targetMatchConditions'].some((key) => valueAt(value, 'spec', key))
  return changesExisting ? MUTATING_EXISTING : undefined
}

/**
 * Notes what stops working for this object when Kyverno is removed. The notes get a list of their
 * own, because a note on the root of a ClusterPolicy would keep its rules from being translated.
 */
export function reportLeftBehind({ file, object }: Origin, options: MigrationOptions): Origin {
  const root = new Origin(file, object)
  const kind = toGroupKind(object.value)
  const background = findBackgroundPolicy(object.value)
  if (background) {
    const name = textAt(object.value, 'metadata', 'name') ?? 'without a name'
    const message = `${textAt(object.value, 'kind')} ${name}: ${background.advice}`
    root.at('kind').report(options.validate ? 'omitted' : 'note', message)
  }
  if (kind === 'kyverno.io/GlobalContextEntry') {
    const message =
      'Countersign has no global context: a policy that reads this entry needs resource.List or http.Get instead'
    root.at('kind').report('note', message)
  }
  // The label of a translated exception becomes its expiresAt.
  if (valueAt(object.value, 'metadata', 'labels', TTL) && kind !== 'kyverno.io/PolicyException') {
    const advice =
      kind === 'policies.kyverno.io/PolicyException'
        ? 'set spec.expiresAt in your copy of this exception, or it never expires'
        : 'once Kyverno is gone, you have to delete this object yourself, and any policy that was migrated from it'
    root.at('metadata', 'labels', TTL).report('note', `only Kyverno reads this label: ${advice}`)
  }
  return root
}
