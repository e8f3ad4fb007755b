import { objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Folder, Image } from './images.ts'
import { DEFAULT_DENY, type Placement, type Policy, type Project, type Scope } from './project.ts'

// The rules of the reference, applied to the description of a project. Nothing here asks the engine.

/** What decides which policies and exceptions apply to an object. Only `shop` is in the zone. */
export interface Place {
  namespace: string
  isPod: boolean
  isStrict: boolean
}

/**
 * Whether two policies share a webhook can depend on more than the description has. So a rule is
 * applied to those that `surely` share one, and to those that `possibly` do. A `stale` webhook
 * evaluates all policies.
 */
export type Sharing = 'surely' | 'possibly' | 'stale'

const APPLIES: Record<Scope, (place: Place) => boolean> = {
  all: () => true,
  zone: ({ namespace }) => namespace === 'shop',
  'shop by name': ({ namespace }) => namespace === 'shop',
  'strict by selector': ({ isStrict }) => isStrict,
  'strict by condition': ({ isStrict }) => isStrict,
  pods: ({ isPod }) => isPod,
  'by now': () => true,
  'one day': () => false,
}

export function getPlace(object: JsonObject): Place {
  return {
    namespace: stringAt(object, 'metadata', 'namespace'),
    isPod: object.kind === 'Pod',
    isStrict: objectAt(object, 'metadata', 'labels').tier === 'strict',
  }
}

const isIn = (folder: Folder | undefined, { name }: Image) =>
  folder === undefined || name.startsWith(`${folder}/`)

export function covers(policy: Policy, image: Image, place: Place): boolean {
  const isNear = !policy.isNamespaced || place.namespace === 'shop'
  return isNear && APPLIES[policy.scope](place) && isIn(policy.folder, image)
}

export function isExempt(project: Project, policy: string, image: Image, place: Place): boolean {
  return project.exceptions.some(
    ({ policies, folders, namespace = place.namespace, isExpired }) =>
      !isExpired &&
      policies.includes(policy) &&
      namespace === place.namespace &&
      (folders?.some((folder) => isIn(folder, image)) ?? true),
  )
}

function share(project: Project, a: Placement, b: Placement, sharing: Sharing): boolean {
  if (sharing === 'stale') return true
  if (sharing === 'surely') {
    const mayJoin = project.defaults !== undefined || !project.hasConditions
    return mayJoin && a.scope === b.scope && !a.quirk && !b.quirk
  }
  const isAlone = ({ quirk }: Placement) => quirk === 'timeout' || quirk === 'exact'
  const selects = ({ scope }: Placement) =>
    scope === 'zone' || scope === 'shop by name' ? scope : undefined
  return !isAlone(a) && !isAlone(b) && selects(a) === selects(b)
}

/** What the policy takes as the name of an image's maker, in any webhook. */
function listSignerChecks({ checks, isAnnotated }: Policy) {
  const signatures = checks.filter(({ requires }) => requires === 'signature')
  if (signatures.length > 0) return signatures
  return checks.filter(({ requires }) => requires === 'provenance' && isAnnotated)
}

/** True for a signer's policy under `defaults: "0.9"`. */
export function isSigner(policy: Policy): boolean {
  return !policy.isOnTrial && !policy.isNamespaced && listSignerChecks(policy).length > 0
}

/** The policies whose verification of the image counts for default deny. */
export function listVouching(project: Project, image: Image, place: Place, sharing: Sharing) {
  return project.policies.filter((policy) => {
    if (policy.isOnTrial || policy.isNamespaced || !covers(policy, image, place)) return false
    const isShared = share(project, policy, project.defaultDeny, sharing)
    if (policy.scope === 'zone' && !project.hasApiLogin && !isShared) return false
    const countsAny =
      project.defaults !== '0.9' &&
      isShared &&
      policy.checks.every(({ requires }) => requires !== 'signature')
    const checks = countsAny
      ? policy.checks.filter(({ requires }) => requires)
      : listSignerChecks(policy)
    return checks.some(({ finds }) => finds?.(image))
  })
}

/** True if default deny has to see evidence for the image. */
export function needsSigner(project: Project, image: Image, place: Place): boolean {
  return APPLIES[project.defaultDeny.scope](place) && !isExempt(project, DEFAULT_DENY, image, place)
}

/** `required` of another policy is satisfied by whatever its own webhook has verified. */
export function lacksEvidence(
  project: Project,
  policy: Policy,
  image: Image,
  place: Place,
  sharing: Sharing,
): boolean {
  const mates = project.policies.filter(
    (each) =>
      each === policy ||
      (sharing !== 'surely' && covers(each, image, place) && share(project, each, policy, sharing)),
  )
  return policy.isRequired && !mates.some(({ checks }) => checks.some((c) => c.finds?.(image)))
}

/** The names of the policies that deny the creation of an object with these images. */
export function listDenying(
  project: Project,
  images: readonly Image[],
  place: Place,
  sharing: Sharing,
): string[] {
  const fails = (policy: Policy, image: Image) =>
    covers(policy, image, place) &&
    !isExempt(project, policy.name, image, place) &&
    (!policy.checks.every(({ holds }) => holds(image)) ||
      lacksEvidence(project, policy, image, place, sharing))
  const others = project.policies.filter(
    (policy) => !policy.isOnTrial && images.some((image) => fails(policy, image)),
  )
  // A policy that denies the object itself stops at its first failure, and may not verify the rest.
  const verifies = (policy: Policy) => sharing !== 'surely' || !others.includes(policy)
  const isStranger = (image: Image) =>
    needsSigner(project, image, place) &&
    !listVouching(project, image, place, sharing).some(verifies)
  return [...(images.some(isStranger) ? [DEFAULT_DENY] : []), ...others.map(({ name }) => name)]
}
