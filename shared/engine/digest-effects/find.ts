import { pinnedDigest, withoutDigest } from '../../image/pin.ts'
import { mayTestText } from '../../policy/analysis/extractors.ts'
import { denies } from '../../policy/decide.ts'
import { listDigests, readsObject } from '../../policy/digest-reads.ts'
import { getImages } from '../../policy/images.ts'
import { matchConditions, selectsNamespace } from '../../policy/match-conditions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CompiledException } from '../../policy/types.ts'
import { bringsImages } from '../../policy/update/new-images.ts'
import type { CachedRun } from '../apply-policies.ts'
import { type Lookups, withLookups } from '../host-calls/lookups.ts'
import { learnNamespace } from '../host-calls/namespace.ts'
import type { EngineRun } from '../instance.ts'
import { selectMatching } from '../policies-to-evaluate.ts'

// A digest changes an image's name, and conditions can read names. So before a digest is written, the
// denying image policies of all webhooks are matched against the object with and without it.

/** One request, before and after mutate has added digests. */
export interface BothForms {
  written: RequestView
  pinned: RequestView
}

/** What the added digests change for a denying image policy that applies to the object as written. */
export interface DigestEffect {
  prepared: PreparedPolicy
  /** True if its match conditions no longer hold. */
  isUnmatched: boolean
  /** True if one of its extractors no longer lists an image. */
  losesImage: boolean
  /** The exceptions whose conditions hold only now, and that name none of the digests. */
  begun: readonly string[]
  /** The exceptions whose conditions no longer hold. */
  ended: readonly string[]
}

/** True if validate would no longer evaluate the policy for all that it covers as written. */
export function takesImagesOut({ isUnmatched, losesImage, begun }: DigestEffect): boolean {
  return isUnmatched || losesImage || begun.length > 0
}

/** Finds the policies for which the digests change anything. For nearly every request there are none. */
export async function findDigestEffects(forms: BothForms, run: CachedRun): Promise<DigestEffect[]> {
  const { written, pinned } = forms
  if (written.request === pinned.request) return []
  const policies = await selectDenying(written, run)
  // An update that gets its stored digests back starts nothing new.
  if (!(await bringsImages(policies, pinned))) return []
  const candidates = policies
    .filter((each) => hasImages(each, written))
    .map((own) => ({ own, anywhere: withoutNamespaceSelector(own) }))
  const all = candidates.map(({ anywhere }) => anywhere)
  await learnNamespace(all, written, run.resolver, 'match')
  const effects = await withLookups(run, (lookups) =>
    all.flatMap((each) => compare(each, forms, lookups, run) ?? []),
  )
  if (effects.length === 0) return []
  const affected = candidates.filter((each) =>
    effects.some(({ prepared }) => prepared === each.anywhere),
  )
  await learnNamespace(
    affected.map(({ own }) => own),
    written,
    run.resolver,
    'match',
  )
  // A policy whose selector cannot be decided here may apply.
  const elsewhere = affected.filter(
    ({ own }) => selectsNamespace(own, written)?.status === 'unmatched',
  )
  return effects.filter(({ prepared }) => !elsewhere.some(({ anywhere }) => anywhere === prepared))
}

/** The image policies of all webhooks whose rules match. */
export async function selectOfAllWebhooks(
  view: RequestView,
  run: EngineRun,
): Promise<PreparedPolicy[]> {
  const select = (scope: 'ivpol' | 'nivpol') =>
    selectMatching(view, { ...run, call: { ...run.call, scope, policies: [], stale: undefined } })
  return [...(await select('ivpol')), ...(await select('nivpol'))]
}

export async function selectDenying(view: RequestView, run: EngineRun): Promise<PreparedPolicy[]> {
  const all = await selectOfAllWebhooks(view, run)
  return all.filter(({ policy, standsFor }) => denies(policy) && standsFor === undefined)
}

/** A policy without any list of images may name them in its validations. */
function hasImages(prepared: PreparedPolicy, view: RequestView): boolean {
  const found = getImages(prepared, view)
  return found.status === 'error' || found.all.length > 0 || Object.keys(found.map).length === 0
}

function withoutNamespaceSelector(prepared: PreparedPolicy): PreparedPolicy {
  const { policy } = prepared
  const { namespaceSelector, ...matchConstraints } = policy.matchConstraints
  return namespaceSelector ? { ...prepared, policy: { ...policy, matchConstraints } } : prepared
}

function compare(
  prepared: PreparedPolicy,
  forms: BothForms,
  lookups: Lookups,
  run: EngineRun,
): DigestEffect | undefined {
  const { policy } = prepared
  const applies = (view: RequestView) =>
    ['matched', 'error'].includes(matchConditions(prepared, view, lookups(policy)).status)
  const effect = {
    prepared,
    isUnmatched: readsObject(policy.matchConditions) && !applies(forms.pinned),
    losesImage: losesImage(prepared, forms),
    ...compareExceptions(prepared, forms, run),
  }
  const isChanged = takesImagesOut(effect) || effect.ended.length > 0
  return isChanged && applies(forms.written) ? effect : undefined
}

function losesImage(prepared: PreparedPolicy, { written, pinned }: BothForms): boolean {
  const testing = prepared.policy.images.filter(({ expression }) => mayTestText(expression.ast))
  if (testing.length === 0) return false
  const [before, after] = [getImages(prepared, written), getImages(prepared, pinned)]
  if (after.status === 'error') return false
  if (before.status === 'error') return true
  // A validation may read only one extractor's list, so it does not help that another list has the image.
  return testing.some(({ name }) => {
    const kept = new Set(after.map[name]?.map(withoutDigest))
    return before.map[name]?.some((image) => !kept.has(withoutDigest(image)))
  })
}

function compareExceptions(
  prepared: PreparedPolicy,
  { written, pinned }: BothForms,
  { call, instance }: EngineRun,
): Pick<DigestEffect, 'begun' | 'ended'> {
  const { exceptions } = prepared
  if (exceptions === undefined) return { begun: [], ended: [] }
  const now = instance.options.now()
  const before = exceptions.listMetByObject(written, now, call.exceptions)
  const after = exceptions.listMetByObject(pinned, now, call.exceptions)
  const begun = after.filter(
    (each) => !before.includes(each) && !namesDigest(each, prepared, pinned),
  )
  const ended = before.filter((each) => !after.includes(each))
  const listEffective = (some: readonly CompiledException[], view: RequestView) =>
    some.map(({ name }) => name).filter((name) => exemptsAnything(prepared, name, view, now))
  return { begun: listEffective(begun, pinned), ended: listEffective(ended, written) }
}

/** An exception that spells out an image's digest is meant for the pinned name. */
function namesDigest(
  { images = [], matchConditions }: CompiledException,
  prepared: PreparedPolicy,
  pinned: RequestView,
): boolean {
  const named = listDigests([...images, ...matchConditions.map((each) => each.expression.source)])
  const found = getImages(prepared, pinned)
  return found.status === 'ok' && found.all.some((each) => named.includes(pinnedDigest(each) ?? ''))
}

/** True if this exception alone would change what the policy checks of the object. */
export function exemptsAnything(
  prepared: PreparedPolicy,
  name: string,
  view: RequestView,
  now: number,
): boolean {
  const exemption = prepared.exceptions?.about(view, now, new Set([name]))
  if (exemption?.status !== 'partial') return exemption?.status === 'skipped'
  const found = getImages(prepared, view)
  const images = found.status === 'ok' ? found.all : []
  return exemption.withValues.length > 0 || images.some(exemption.namesImage)
}
