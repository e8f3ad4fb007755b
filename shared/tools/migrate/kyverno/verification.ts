import { explainUselessGlob, lacksTag } from '#shared/policy/analysis/image-globs.ts'
import { indented, not } from '../expression.ts'
import type { Origin } from '../notes.ts'
import { failClosed, type MigrationSettings, type PolicyPlan, requireAll } from '../plan.ts'
import { imagesLike, SAMPLE_DIGEST, UNLISTED } from '../sample-images.ts'
import { asGlob, fits, fitsCel, isForAnyDigest } from '../wildcards.ts'
import { setDemand } from './attestors.ts'
import { predicateCel } from './conditions.ts'
import { hasVariables, type KyvernoAttestorSet, type KyvernoVerification } from './shapes.ts'

type ImagePart = Pick<
  PolicyPlan,
  'references' | 'filter' | 'credentials' | 'digests' | 'checks' | 'examples'
>

/** What one entry of `verifyImages` says about images. `variables` names the rule's `context`. */
export function translateImagePart(
  verification: KyvernoVerification,
  variables: readonly string[],
  settings: MigrationSettings,
  at: Origin,
): ImagePart {
  const { mutateDigest = true, verifyDigest = true } = verification
  const signed = createChecks(verification, variables, settings, at)
  // With attestors, the validations demand more than `required` does.
  const isBare = signed.length === 0 && verification.required !== false
  // Before 1.19, an image that any policy verified satisfies `required`, as it does here.
  const required = isBare && (settings.kyvernoVersion?.minor ?? 19) < 19
  const reason =
    'since Kyverno 1.19, required without attestors denies: set it to false, or set an older --kyverno-version'
  const checks =
    isBare && !required ? [{ demand: failClosed(at, reason), message: 'not verified' }] : signed
  // Kyverno skips only the verification, and never `required`.
  const { included, skipped } = getPatterns(
    isBare ? { ...verification, skipImageReferences: [] } : verification,
    at,
  )
  const credentials = verification.imageRegistryCredentials
  if (credentials !== undefined) {
    const message =
      'credentials and registries without TLS must also be listed under registries in the config'
    at.at('imageRegistryCredentials').report('note', message)
  }
  const isDemanding = checks.length > 0 || required
  return {
    references: included.map((pattern) => ({ glob: asGlob(pattern) })),
    ...(skipped.length > 0 && { filter: notSkipped(skipped) }),
    ...(credentials && { credentials }),
    digests: { mutateDigest, verifyDigest, required },
    checks,
    examples: hasVariables([verification.image, verification.imageReferences])
      ? []
      : createExamples(included, skipped, isDemanding),
  }
}

function getPatterns(verification: KyvernoVerification, at: Origin) {
  const { image, imageReferences = [], skipImageReferences = [], mutateDigest } = verification
  const listed = image ? [...imageReferences, image] : imageReferences
  if (listed.length === 0) at.report('omitted', 'Required value: imageReferences')
  if (hasVariables(listed)) {
    at.report(
      'closed',
      'variables are not substituted: list the images; until then all are matched',
    )
  }
  const skipped = skipImageReferences.filter((pattern, index) => {
    const origin = at.at('skipImageReferences', index)
    if (hasVariables(pattern)) {
      return origin.report('closed', 'variables are not substituted; until then this skips nothing')
    }
    if (mutateDigest !== false && (isForAnyDigest(pattern) || mayEndInDigest(pattern))) {
      const message =
        'a pinned tag would match this pattern: turn mutateDigest off; until then it skips nothing'
      return origin.report('closed', message)
    }
    if (mutateDigest !== false && /:[^/]*$/.test(pattern) && !pattern.includes('@')) {
      origin.report(
        'note',
        'a pattern with a tag does not skip an image once the image is pinned to a digest',
      )
    }
    return true
  })
  const included = hasVariables(listed) ? ['*'] : listed.map((each) => withTag(each, listed, at))
  return { included: [...new Set(included)], skipped }
}

/** Kyverno compares a pattern with a name that has a tag or a digest. Its author means the repository. */
function withTag(pattern: string, all: readonly string[], at: Origin): string {
  const tagged = `${pattern}:*`
  const globs = all.map(asGlob)
  const isRefused = (each: string) => explainUselessGlob(asGlob(each), globs) !== undefined
  if (!isRefused(pattern) || !lacksTag(asGlob(pattern)) || isRefused(tagged)) return pattern
  const message = `${pattern} has no tag, so it matched no image in Kyverno: after the migration, ${tagged} verifies every image of that repository`
  at.report('closed', message)
  return tagged
}

/** True if the text after the last inner `*` can stand in `@sha256:…`, as that of `*db*` can. */
function mayEndInDigest(pattern: string): boolean {
  const [, ...inner] = pattern.replace(/(\*:?)+$/, '').split('*')
  const last = inner.at(-1)
  if (last === undefined || /[0-9a-f]{64}/.test(last)) return false
  const start = '@sha256:'
  const standsAt = (offset: number) =>
    [...last].every(
      (each, index) => each === '?' || (start[offset + index] ?? '0123456789abcdef').includes(each),
    )
  return Array.from({ length: start.length + 1 }, (_, offset) => offset).some(standsAt)
}

/** Kyverno adds `docker.io` but no `library`, and drops the tag beside a digest. */
function getMatchedName(image: string): string {
  const full = /^([^/]*[.:A-Z][^/]*|localhost)\//.test(image) ? image : `docker.io/${image}`
  if (full.includes('@')) return full.replace(/:[^/:@]*@/, '@')
  return /:[^/]*$/.test(full) ? full : `${full}:latest`
}

const NAME = `(ref.matches('^([^/]*[.:A-Z][^/]*|localhost)/') ? '' : 'docker.io/') +
 (ref.contains('@') ? ref.find('^([^@]*/)?[^:@/]+') + ref.find('@.*')
  : ref.matches(':[^/]*$') ? ref : ref + ':latest')`

/** Only the spelling that Kyverno skips is skipped: a tag beside a digest proves nothing. */
function notSkipped(patterns: readonly string[]): string {
  const isAsWritten = (pattern: string) =>
    /^[^*?/]*\.[^*?/]*\/[^*?:@]*\*$/.test(pattern) && !pattern.startsWith('docker.io/')
  if (patterns.every(isAsWritten)) return not(fitsCel('ref', patterns))
  return `![${NAME}].exists(name,\n${indented(fitsCel('name', patterns))})`
}

function createExamples(included: string[], skipped: string[], isDemanding: boolean) {
  const isAmong = (patterns: string[], image: string) =>
    patterns.some((pattern) => fits(pattern, getMatchedName(image)))
  const matched = [...included, ...skipped].flatMap(
    (pattern) => imagesLike(pattern).find((image) => fits(pattern, getMatchedName(image))) ?? [],
  )
  const examples = matched
    .filter((image) => isAmong(included, image))
    .map((image) => ({ image, isAdmitted: !isDemanding || isAmong(skipped, image) }))
    // Tests do not pin tags, and the layouts hold one digest.
    .filter(({ image, isAdmitted }) =>
      isAdmitted ? image.includes('@') : !image.includes('@') || image.endsWith(SAMPLE_DIGEST),
    )
  const isListed = imagesLike(UNLISTED).some((image) => isAmong(included, image))
  return isListed ? examples : [...examples, { image: `${UNLISTED}:1.0`, isAdmitted: true }]
}

function createChecks(
  verification: KyvernoVerification,
  variables: readonly string[],
  settings: MigrationSettings,
  at: Origin,
): PolicyPlan['checks'] {
  const { attestations = [], type, validate } = verification
  const older = olderSet(verification)
  const demandOf = (sets: readonly KyvernoAttestorSet[], origin: Origin, more = {}) =>
    sets.map((set, index) =>
      setDemand(set, { verification, settings, ...more }, origin.at('attestors', index)),
    )
  const signers = [...(verification.attestors ?? []), ...(attestations.length > 0 ? [] : older)]
  const signed = { demand: requireAll(demandOf(signers, at)), message: 'not signed as required' }
  if (type === 'SigstoreBundle' && signers.length > 0) {
    const message =
      'Kyverno accepts any attestation in a bundle as a signature; list such types in the annotation countersign.dev/signature-predicate-types'
    at.at('type').report('note', message)
  }
  const attested = attestations.map((each, index) => {
    const origin = at.at('attestations', index)
    const kind = each.type || each.predicateType || ''
    const message = `no attestation ${kind} as required`
    const sets = [...(each.attestors ?? []), ...older]
    const lack = explainIncomplete(kind, sets, signers)
    if (lack !== undefined) return { message, demand: failClosed(origin, lack) }
    if (type !== 'Notary' && !/[:/]/.test(kind)) {
      return {
        message,
        demand: failClosed(origin, `${kind} is not an alias in Kyverno: use the type's URI`),
      }
    }
    const condition = predicateCel(
      each.conditions ?? [],
      variables,
      settings.kyvernoVersion,
      origin.at('conditions'),
    )
    if (condition === 'false') return { message, demand: false }
    if (condition !== 'true' && !acceptsNewest(settings, origin.at('conditions'))) {
      return { message, demand: false }
    }
    const attestation = {
      name: each.name || 'attestation',
      fields: { [type === 'Notary' ? 'referrer' : 'intoto']: { type: kind } },
      ...(condition !== 'true' && { condition }),
    }
    return { message, demand: requireAll(demandOf(sets, origin, { attestation })) }
  })
  const denied = validate?.deny
    ? [{ message: 'denied', demand: failClosed(at.at('validate'), 'write validate.deny in CEL') }]
    : []
  return [...(signers.length > 0 ? [signed] : []), ...attested, ...denied]
}

/** Why an attestation does not say what to verify. `signers` are those of the image's signature. */
function explainIncomplete(
  type: string,
  own: readonly KyvernoAttestorSet[],
  signers: readonly KyvernoAttestorSet[],
): string | undefined {
  if (type === '') return 'this attestation has no type: set it'
  if (hasVariables(type)) return "variables are not substituted: write the attestation's type"
  if (own.length > 0) return undefined
  const risk = "this attestation has no attestors of its own, so Kyverno accepts anybody's"
  // The rule's attestors need not have signed the attestation, so they cannot stand in for its own.
  return signers.length === 0
    ? `${risk}: add its signer under its attestors`
    : `${risk}. Since Kyverno 1.9, the attestors beside attestations verify only the image's signature. If they sign the attestation, copy them into it, or move them there if the image has no signature`
}

function acceptsNewest({ newestAttestation }: MigrationSettings, at: Origin): boolean {
  const difference =
    'Kyverno checks every attestation of this type, and Countersign only the newest of each attestor'
  if (!newestAttestation)
    return failClosed(at, `${difference}: accept that with --newest-attestation`)
  at.report('note', `${difference}, so an older attestation that fails no longer denies the image`)
  return true
}

/** The signer in the spelling from before `attestors`. */
function olderSet(verification: KyvernoVerification): KyvernoAttestorSet[] {
  const { key, issuer, subject = '', roots = '', additionalExtensions = {} } = verification
  if (key) return [{ entries: [{ keys: { publicKeys: key } }] }]
  if (issuer) return [{ entries: [{ keyless: { issuer, subject, roots, additionalExtensions } }] }]
  return verification.image && verification.annotations ? [{ entries: [{}] }] : []
}
