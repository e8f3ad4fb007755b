import type { Named } from '#shared/deployment/snapshot/attestor.ts'
import type { PolicySnapshot } from '#shared/deployment/snapshot/policy.ts'
import { listWiderAsWritten } from '#shared/policy/analysis/glob-coverage.ts'
import { ANY_NAME } from '#shared/policy/block.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  isValidatingKind,
} from '#shared/policy/types.ts'
import { findDecidingFields } from '#shared/policy/update/validating.ts'
import type { ListedChange } from '#shared/tools/fleet/audit/lets-in.ts'
import { compareAttestors, nameSigners } from './attestors.ts'
import {
  type Difference,
  loosening,
  nameImages,
  namePolicy,
  tightening,
  toOneLine,
  unclassified,
  without,
} from './difference.ts'
import { findNarrowerExceptions, type PolicyPair } from './exceptions.ts'
import { compareSelectors } from './selectors.ts'
import { compareSettings, type Rules, TIGHTER } from './settings.ts'

const RULES: Rules = {
  'failurePolicy "Ignore"': 'requests get in unchecked while the functions do not answer',
  'failurePolicy "Fail"': TIGHTER,
  'verifyDigest false': 'an image needs no digest',
  'verifyDigest true': TIGHTER,
  'mutateDigest false': 'a tag may be moved after it was checked',
  'required false': 'an image may pass that nothing has verified',
  'allowsUnverified true': 'the images that it rewrites may get in unverified',
}

/** `defaultDeny` has the default-deny policies of the old version, as everywhere in this file. */
export function describeGone(
  policy: PolicySnapshot,
  defaultDeny: readonly PolicySnapshot[],
): ListedChange {
  return loosening(`${namePolicy(policy)} is gone, so ${describeLoss(policy, defaultDeny)}`)
}

function describeLoss(policy: PolicySnapshot, defaultDeny: readonly PolicySnapshot[]): string {
  const { role, globs, kind } = policy
  if (role === 'default deny')
    return `images without a known signer get in${globs.includes('*') ? '' : `: ${nameImages(globs)}`}`
  if (role === 'block') return `these digests get in again: ${listDigests(globs).join(', ')}`
  if (isMutatingKind(kind)) return 'objects get in without its changes'
  if (isValidatingKind(kind)) return 'what fails its validations gets in'
  return `${describeMatched(policy)} get in without its check${describeRest(policy, defaultDeny)}`
}

const describeMatched = ({ globs, settings }: PolicySnapshot) =>
  'matchImageReferences' in settings ? 'its images' : `the images ${nameImages(globs)}`

/** Default deny closes the images that lose their signer, but only those that nothing else opens. */
function describeRest(policy: PolicySnapshot, defaultDeny: readonly PolicySnapshot[]): string {
  const isClosed = policy.role === 'signer' && defaultDeny.some(({ denies }) => denies)
  return isClosed ? ' wherever another signer or an exception lets them pass default deny' : ''
}

const listDigests = (globs: readonly string[]) =>
  globs.flatMap((glob) => (glob.startsWith(ANY_NAME) ? glob.slice(ANY_NAME.length) : []))

/** The default-deny policies that pass what this policy verifies. A trial vouches only to a trial. */
function listTrusting(policy: PolicySnapshot | undefined, defaultDeny: readonly PolicySnapshot[]) {
  if (policy?.role !== 'signer') return []
  return defaultDeny.filter(({ denies }) => policy.denies || !denies)
}

/** Compares a policy of the new version with the old one, apart from its wider exceptions. */
export function comparePolicy(
  { before, after }: PolicyPair,
  compiled: CompiledPolicy,
  defaultDeny: readonly PolicySnapshot[],
): Difference[] {
  const trusting = listTrusting(after, defaultDeny)
  const newly = without(trusting, listTrusting(before, defaultDeny))
  const trust = newly.map((each) =>
    loosening(
      `new signer in ${namePolicy(after)}: ${describeMatched(after)} pass ${namePolicy(each)} if they are signed by ${nameSigners(after.attestors)}`,
    ),
  )
  if (before === undefined) return [...trust, tightening('new')]
  const subject = namePolicy({ key: after.key, denies: before.denies || after.denies })
  const stops = `${subject} stops denying, so ${describeLoss(before, defaultDeny)}`
  // More images or requests make a check stricter, but for a signer they add trust.
  const widen = (by: 'images' | 'other', what: string) =>
    trusting.length > 0
      ? loosening(`${subject} lets its signers pass default deny ${what}`)
      : tightening(by)
  const more = listFurtherGlobs(after, before)
  return [
    ...(before.denies && !after.denies ? [loosening(stops)] : []),
    ...(after.denies && !before.denies ? [tightening('new')] : []),
    ...trust,
    ...(more.length > 0 ? [widen('images', `with more images: ${nameImages(more)}`)] : []),
    ...describeLostGlobs(subject, before, after, defaultDeny),
    ...compareSelectors(before, after).flatMap(({ isNarrower, isWider, text }) => [
      ...(isNarrower ? [loosening(`${subject} checks only ${text}`)] : []),
      ...(isWider ? [widen('other', `in ${text}`)] : []),
    ]),
    ...compareRequests(subject, before, after),
    ...compareValidations(subject, before, after, compiled),
    ...compareAttestors(subject, before, after, compiled),
    ...compareSettings(subject, before.settings, after.settings, RULES),
    ...findNarrowerExceptions(before, after),
  ]
}

function listFurtherGlobs({ globs }: PolicySnapshot, other: PolicySnapshot): string[] {
  return listWiderAsWritten(without(globs, other.globs), other.globs)
}

function describeLostGlobs(
  subject: string,
  before: PolicySnapshot,
  after: PolicySnapshot,
  defaultDeny: readonly PolicySnapshot[],
): ListedChange[] {
  const lost = listFurtherGlobs(before, after)
  if (lost.length === 0) return []
  const digests = before.role === 'block' ? listDigests(lost) : []
  if (digests.length === lost.length)
    return [loosening(`${subject} stops blocking ${digests.join(', ')}`)]
  const added = without(after.globs, before.globs)
  const except = added.length > 0 ? `, except for ${nameImages(added)}` : ''
  const rest = describeRest(before, defaultDeny)
  const end = rest && `, so they get in${rest}`
  return [loosening(`${subject} stops checking the images ${nameImages(lost)}${except}${end}`)]
}

/**
 * Only a policy that sees fewer requests is classified. One that sees more may admit more too: a
 * condition that ends in an error denies, and a ReplicaSet is excused once its Pods are checked.
 */
function compareRequests(subject: string, before: PolicySnapshot, after: PolicySnapshot) {
  const compare = (member: 'rules' | 'excludedRules' | 'conditions', name: string) => {
    const [old, next] = [before[member], after[member]]
    const [gained, lost] = [without(next, old), without(old, next)]
    const [narrowing, widening] = member === 'rules' ? [lost, gained] : [gained, lost]
    const join = (items: string[]) =>
      items.map(toOneLine).join(member === 'conditions' ? ' and ' : ', ')
    if (widening.length > 0) {
      const edits = Object.entries({ gains: gained, loses: lost })
        .filter(([, items]) => items.length > 0)
        .map(([verb, items]) => `${verb} ${join(items)}`)
      return [unclassified(`${subject}: ${name} ${edits.join('; it ')}`)]
    }
    const verb = member === 'conditions' ? 'checks a request only if' : 'stops checking'
    return narrowing.length > 0 ? [loosening(`${subject} ${verb} ${join(narrowing)}`)] : []
  }
  return [
    ...compare('rules', 'resourceRules'),
    ...compare('excludedRules', 'excludeResourceRules'),
    ...compare('conditions', 'matchConditions'),
  ]
}

function compareValidations(
  subject: string,
  { validations: old }: PolicySnapshot,
  after: PolicySnapshot,
  compiled: CompiledPolicy,
): Difference[] {
  const getHash = ({ hash }: Named) => hash
  const gained = without(after.validations, old, getHash)
  const lost = without(old, after.validations, getHash)
  const name = ({ text }: Named) => `the validation "${toOneLine(text)}"`
  if (gained.length === 0) return lost.map((each) => loosening(`${subject} drops ${name(each)}`))
  // In an image policy, a further validation may verify an image for `required` or default deny.
  if (lost.length === 0 && !isImagePolicy(after)) {
    if (!beginsToSkipUpdates(compiled, after, gained)) return [tightening('other')]
    const effect = 'so an update that changes none of the fields which it reads is not checked'
    return gained.map((each) => unclassified(`${subject}: ${name(each)} is new, ${effect}`))
  }
  const added = without(gained, lost, ({ text }) => text)
  return [
    ...gained.map(
      (each) => `${subject}: ${name(each)} is ${added.includes(each) ? 'new' : 'edited'}`,
    ),
    ...without(lost, gained, ({ text }) => text).map((each) => `${subject}: ${name(each)} is gone`),
  ].map(unclassified)
}

/** A ValidatingPolicy that reads no field checks every update. One that reads some checks only their changes. */
function beginsToSkipUpdates(
  policy: CompiledPolicy,
  { rules, validations: named }: PolicySnapshot,
  gained: readonly Named[],
): boolean {
  const isOld = named.map((each) => !gained.includes(each))
  const validations = policy.validations.filter((_, at) => isOld[at])
  return (
    rules.some((rule) => /^(UPDATE|\*) /.test(rule)) &&
    findDecidingFields(policy) !== undefined &&
    findDecidingFields({ ...policy, validations }) === undefined
  )
}
