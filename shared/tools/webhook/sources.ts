import {
  type CompiledPolicy,
  compareTexts,
  isImagePolicy,
  isMutatingKind,
  POLICY_SCOPES,
  type PolicyScope,
  policyId,
  policyKey,
} from '../../policy/types.ts'
import type { WebhookNote } from './types.ts'

/** A policy with its autogen variants, which share its name in webhook paths. */
export interface PolicySource {
  key: string
  /** The first segment of its path. */
  route: PolicyScope
  base: CompiledPolicy
  /** Sorted by controller group. */
  variants: CompiledPolicy[]
}

/**
 * Groups policies with their variants, sorted by namespace and name. Two of one kind with the same
 * name are an error.
 */
export function groupPolicySources(policies: readonly CompiledPolicy[]): {
  sources: PolicySource[]
  errors: WebhookNote[]
} {
  const errors: WebhookNote[] = []
  const byId = new Map<string, CompiledPolicy[]>()
  for (const policy of policies) {
    // JSON mode policies apply to files and need no webhook.
    if (policy.mode === 'JSON') continue
    const id = policyId(policy)
    byId.set(id, [...(byId.get(id) ?? []), policy])
  }
  const sources = [...byId].flatMap(([id, forms]): PolicySource[] => {
    const bases = forms.filter(({ autogen }) => autogen === undefined)
    const variants = forms.filter(({ autogen }) => autogen !== undefined)
    const [base] = bases
    if (base === undefined || bases.length > 1 || hasTwice(variants)) {
      errors.push({ path: `policy ${id}`, message: duplicateText(forms) })
    }
    if (base === undefined) return []
    variants.sort((a, b) => compareTexts(a.autogen ?? '', b.autogen ?? ''))
    return [{ key: policyKey(base), route: POLICY_SCOPES[base.kind], base, variants }]
  })
  sources.sort(
    (a, b) =>
      compareTexts(a.base.namespace ?? '', b.base.namespace ?? '') ||
      compareTexts(a.base.name, b.base.name) ||
      compareTexts(a.route, b.route),
  )
  return { sources, errors: errors.sort((a, b) => compareTexts(a.path, b.path)) }
}

/** The policy as it was written, and its variants. */
export function getForms({ base, variants }: PolicySource): CompiledPolicy[] {
  return [base, ...variants]
}

/** False for a ValidatingPolicy or a MutatingPolicy, which needs a webhook in one phase only. */
export function checksImages({ base }: PolicySource): boolean {
  return isImagePolicy(base)
}

export function mutates({ base }: PolicySource): boolean {
  return isMutatingKind(base.kind)
}

function hasTwice(variants: readonly CompiledPolicy[]): boolean {
  return new Set(variants.map(({ autogen }) => autogen)).size < variants.length
}

function duplicateText(forms: readonly CompiledPolicy[]): string {
  const places = [...new Set(forms.map(({ source }) => source))].sort()
  return `two policies have this name (${places.join(', ')}): a webhook URL cannot tell them apart; rename one`
}

/** `policy team-a/signed (policies/a.yaml:3)`. */
export function describePolicy({ key, base }: PolicySource): string {
  return `policy ${key} (${base.source})`
}
