import { toHex, utf8 } from '../bytes.ts'
import type { HashPort } from '../ports.ts'
import { denies } from './decide.ts'
import { selectorKey } from './selector.ts'
import {
  compareTexts,
  POLICY_SCOPES,
  type PolicyOutline,
  type PolicyScope,
  SHORT_NAME_SUFFIX,
} from './types.ts'
import type { UrlNames } from './url-segments.ts'

// A short name stands for all the names in a webhook's URL. It has their hash, and says where they
// are among the cluster's policies. So the functions need no table of names, and know the name of
// every webhook that can be generated from their policies, with any flags. With other policies they
// find other names in those places, and the hash tells them so.
// docs/reference/formats.md#short-names has the format, of which the order is a part.

/** The length of a short name's hash, hex. */
const HASH_CHARS = 16

/** Places have a fixed number of digits, so that a name is as long for ten policies as for thousands. */
const PLACE_DIGITS = 3
const PLACE_RADIX = 36

const SHORT_NAME = /^([0-9a-f]+)\.p([0-9a-z-]+)(?:\.s([0-9a-z-]*))?$/

export function isShortName(name: string): boolean {
  return name.endsWith(SHORT_NAME_SUFFIX)
}

/** The short name of a URL, if that is all that it names. */
export function findShortName({ policies, signers }: UrlNames): string | undefined {
  const [name = '', other] = policies
  return other === undefined && signers === undefined && isShortName(name) ? name : undefined
}

/**
 * Sorts a cluster's policies of one scope so that those which usually share a webhook are neighbours.
 * A webhook then has a few ranges of them, however many there are.
 */
export function sortForShortNames<Policy extends PolicyOutline>(
  policies: readonly Policy[],
  scope: PolicyScope,
): Policy[] {
  const groups = new Map<string, Policy[]>()
  let last: { settings: Settings; key: string } | undefined
  for (const policy of policies) {
    const isNamed = policy.autogen === undefined && policy.mode !== 'JSON'
    if (!isNamed || POLICY_SCOPES[policy.kind] !== scope) continue
    // In a function, vendors' policies share these values, so a cold start describes them once.
    if (last === undefined || !haveSameValues(policy, last.settings))
      last = { settings: policy, key: describeSettings(policy) }
    const { key } = last
    const group = groups.get(key)
    if (group === undefined) groups.set(key, [policy])
    else group.push(policy)
  }
  return [...groups]
    .sort(([a], [b]) => compareTexts(a, b))
    .flatMap(([, group]) => group.sort((a, b) => compareTexts(a.name, b.name)))
}

type Settings = Pick<
  PolicyOutline,
  | 'namespace'
  | 'timeoutSeconds'
  | 'matchConstraints'
  | 'validationActions'
  | 'failurePolicy'
  | 'matchConditions'
  | 'mutateDigest'
>

function haveSameValues(one: Settings, other: Settings): boolean {
  return (
    one.matchConstraints === other.matchConstraints &&
    one.matchConditions === other.matchConditions &&
    one.validationActions === other.validationActions &&
    one.namespace === other.namespace &&
    one.timeoutSeconds === other.timeoutSeconds &&
    one.failurePolicy === other.failurePolicy &&
    one.mutateDigest === other.mutateDigest
  )
}

function describeSettings(policy: Settings): string {
  const { namespaceSelector, objectSelector } = policy.matchConstraints
  return [
    policy.namespace,
    policy.timeoutSeconds,
    selectorKey(namespaceSelector),
    selectorKey(objectSelector),
    denies(policy),
    policy.failurePolicy,
    policy.matchConditions.map(({ expression }) => expression.source).join('\n'),
    policy.mutateDigest,
  ].join('\n')
}

/** The text that a short name hashes. The names are in the order of `sortForShortNames`. */
export function formatHashedNames({ policies, signers }: UrlNames): Uint8Array<ArrayBuffer> {
  return utf8(JSON.stringify([policies, signers ?? null]))
}

/** `places` are ascending indexes into the result of `sortForShortNames`. */
export function formatShortName(
  sha256: Uint8Array,
  places: { policies: readonly number[]; signers: readonly number[] | undefined },
): string {
  const signers = places.signers ? `.s${formatRanges(places.signers)}` : ''
  const hash = toHex(sha256).slice(0, HASH_CHARS)
  return `${hash}.p${formatRanges(places.policies)}${signers}${SHORT_NAME_SUFFIX}`
}

/** Writes the first place of each range, and the place after its last. */
function formatRanges(places: readonly number[]): string {
  return places
    .flatMap((place, at) => [
      ...(places[at - 1] === place - 1 ? [] : [place]),
      ...(places[at + 1] === place + 1 ? [] : [place + 1]),
    ])
    .map((place) => place.toString(PLACE_RADIX).padStart(PLACE_DIGITS, '0'))
    .join('-')
}

/**
 * Returns the names that a short name stands for, or undefined if it was generated from other
 * policies than `sorted`. It never returns an empty list of policies, which would select all.
 */
export function resolveShortName(
  name: string,
  sorted: readonly Pick<PolicyOutline, 'name'>[],
  hash: HashPort,
): UrlNames | undefined {
  const names = locateShortName(name, sorted)
  const found = names && toHex(hash.sha256(formatHashedNames(names))).slice(0, HASH_CHARS)
  return found && name.startsWith(`${found}.`) ? names : undefined
}

/** Like `resolveShortName` without the hash, for a caller that has itself made the name from `sorted`. */
export function locateShortName(
  name: string,
  sorted: readonly Pick<PolicyOutline, 'name'>[],
): UrlNames | undefined {
  const [, , own, ofSigners] = SHORT_NAME.exec(name.slice(0, -SHORT_NAME_SUFFIX.length)) ?? []
  const policies = own === undefined ? undefined : readRanges(own, sorted)
  if (policies === undefined || ofSigners === undefined) return policies && { policies }
  const signers = readRanges(ofSigners, sorted)
  return signers && { policies, signers }
}

function readRanges(
  text: string,
  sorted: readonly Pick<PolicyOutline, 'name'>[],
): string[] | undefined {
  const bounds = text === '' ? [] : text.split('-').map((each) => parseInt(each, PLACE_RADIX))
  const ascends = bounds.every((each, at) => each > (bounds[at - 1] ?? -1) && each <= sorted.length)
  if (!ascends || bounds.length % 2 === 1) return undefined
  return bounds
    .flatMap((start, at) => (at % 2 === 0 ? sorted.slice(start, bounds[at + 1]) : []))
    .map(({ name }) => name)
}
