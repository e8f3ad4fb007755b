import { DEFAULT_BASE_NAME } from '../../admission/dry-run/report.ts'
import { sha256, toHex, utf8 } from '../../bytes.ts'
import { mergeSelectors } from '../../policy/selector.ts'
import { isMutatingScope, type LabelSelector } from '../../policy/types.ts'
import { grouped } from '../grouped.ts'
import type { PolicySource } from './sources.ts'
import type { WebhookOptions, WebhookPhase } from './types.ts'

export { DEFAULT_BASE_NAME }
/** The base name that selects Kyverno's naming scheme. */
export const KYVERNO_BASE_NAME = 'kyverno.svc'

/** The label that names the cluster, on every generated object outside Kyverno's scheme. */
export const CLUSTER_LABEL = 'countersign.dev/cluster'
/** The label of generated objects in Kyverno's scheme. */
export const KYVERNO_LABEL = 'webhook.kyverno.io/managed-by'

/** The maximum length of a DNS subdomain. */
const MAX_NAME_CHARS = 253
const SHORT = 8

/** Identifies an entry within a configuration. */
export interface EntryIdentity {
  route: PolicySource['route']
  failure: 'fail' | 'ignore'
  /** A policy with a webhook of its own, or the hash of the selectors that others share. */
  of: { policy: PolicySource } | { selectors: string; isOnly: boolean }
}

interface NamingScheme {
  /** `tail` is a hash, given when the plain name would collide or be too long. */
  name: (identity: EntryIdentity, phase: WebhookPhase, tail?: string) => string
  configuration: (phase: WebhookPhase) => string
}

/**
 * Unique webhook names for the entries of one configuration, in the same order. Names that would
 * collide or exceed the DNS limit use a hash of the entry's identity.
 */
export async function entryNames(
  entries: readonly EntryIdentity[],
  phase: WebhookPhase,
  baseName: string,
): Promise<string[]> {
  const { name } = getScheme(baseName)
  const names = entries.map((entry) => name(entry, phase))
  const hashed = new Set<number>()
  // Repeat, because a hashed name can collide with another policy's plain name.
  for (;;) {
    const equal = grouped(names, (text) => text)
    const clashing = names.flatMap((text, index) =>
      !hashed.has(index) && (text.length > MAX_NAME_CHARS || equal.get(text)?.length !== 1)
        ? [index]
        : [],
    )
    if (clashing.length === 0) return names
    for (const index of clashing) {
      const entry = entries[index]
      if (entry !== undefined) names[index] = name(entry, phase, await getHash(entry))
      hashed.add(index)
    }
  }
}

/** `metadata.name` of a configuration. */
export function configurationName(phase: WebhookPhase, baseName: string): string {
  return getScheme(baseName).configuration(phase)
}

const LAST_PREFIX = 'zzz.'

/** The name of the mutating configuration that sorts last, which a cluster with `replacements` has. */
export function lastConfigurationName(baseName = DEFAULT_BASE_NAME): string {
  return `${LAST_PREFIX}${configurationName('mutate', baseName)}`
}

/**
 * Turns a name from `lastConfigurationName` into that of the ordinary mutating configuration. Any
 * other name is returned unchanged.
 */
export function fromLastName(name: string): string {
  return name.startsWith(LAST_PREFIX) ? name.slice(LAST_PREFIX.length) : name
}

async function getHash({ route, of }: EntryIdentity): Promise<string> {
  const identity = 'policy' in of ? `${route}/${of.policy.key}` : of.selectors
  return toHex(await sha256(utf8(identity))).slice(0, 2 * SHORT)
}

function getScheme(baseName: string): NamingScheme {
  return baseName === KYVERNO_BASE_NAME ? kyvernoScheme(baseName) : defaultScheme(baseName)
}

/**
 * The default scheme: `ivpol-fail-95cb9b4f.mutate.countersign.dev` or
 * `signed-images.ivpol-fail.mutate.countersign.dev`. Adding a policy or selector renames nothing.
 */
function defaultScheme(baseName: string): NamingScheme {
  return {
    name: ({ route, failure, of }, phase, tail) => {
      const end = `${phase}.${baseName}`
      if ('selectors' in of) {
        return `${route}-${failure}-${tail ?? of.selectors.slice(0, SHORT)}.${end}`
      }
      const { name, namespace } = of.policy.base
      const policy = tail ?? (namespace === undefined ? name : `${name}.${namespace}`)
      return `${policy}.${route}-${failure}.${end}`
    },
    configuration: (phase) => `${phase}.${baseName}`,
  }
}

/**
 * Kyverno's scheme, except that namespaced policies always get their own prefix. Sharing one would
 * give two webhooks the same name.
 */
function kyvernoScheme(baseName: string): NamingScheme {
  return {
    name: ({ route, failure, of }, phase, tail) => {
      // Kyverno has `validate` in the names of its webhooks for MutatingPolicies.
      const start = `${route}.${isMutatingScope(route) ? 'validate' : phase}.${baseName}-${failure}`
      if ('selectors' in of) {
        if (of.isOnly && tail === undefined) return start
        return `${start}-${tail ?? of.selectors.slice(0, SHORT)}`
      }
      const { name, namespace } = of.policy.base
      const policy = namespace === undefined ? name : `${namespace}-${name}`
      const room = MAX_NAME_CHARS - `${start}-finegrained--`.length - (tail?.length ?? 0)
      return tail === undefined
        ? `${start}-finegrained-${policy}`
        : `${start}-finegrained-${policy.slice(0, room).replace(/[-.]+$/, '')}-${tail}`
    },
    configuration: (phase) =>
      `kyverno-resource-${phase === 'mutate' ? 'mutating' : 'validating'}-webhook-cfg`,
  }
}

/** The suffix of names in manifest-based admission, reserved for it. */
export const STATIC_SUFFIX = '.static.k8s.io'

/** The name of the digest-keeping webhook that accompanies a mutating webhook. */
export async function keepDigestsName(webhookName: string, baseName: string): Promise<string> {
  return `keep-digests-${toHex(await sha256(utf8(webhookName))).slice(0, 16)}.mutate.${baseName}`
}

/** The name of the twin that fails open for a webhook that pins. */
export async function twinName(webhookName: string, baseName: string): Promise<string> {
  return `twin-${toHex(await sha256(utf8(webhookName))).slice(0, 16)}.mutate.${baseName}`
}

/** The name of an annotation guard, with a hash of its selector unless that is the cluster's. */
export async function annotationGuardName(
  namespaceSelector: LabelSelector,
  options: WebhookOptions,
): Promise<string> {
  const own = JSON.stringify(namespaceSelector)
  const whole = mergeSelectors(undefined, options.namespaceSelector) ?? {}
  if (own === JSON.stringify(whole)) return 'annotations.countersign.dev'
  return `annotations-${toHex(await sha256(utf8(own))).slice(0, 8)}.countersign.dev`
}

/** The name of a webhook's failed-open policy, hashed if the static suffix would not fit. */
export async function failedOpenName(webhookName: string): Promise<string> {
  const name = `failed-open.${webhookName}`
  const room = MAX_NAME_CHARS - STATIC_SUFFIX.length
  if (name.length <= room) return name
  const hash = toHex(await sha256(utf8(name))).slice(0, 16)
  return `failed-open-${hash}.countersign.dev`
}

/** Appends the suffix that manifest-based admission requires, if the options ask for it. */
export function withStaticSuffix(name: string, { isStatic }: WebhookOptions): string {
  return isStatic ? `${name}${STATIC_SUFFIX}` : name
}
