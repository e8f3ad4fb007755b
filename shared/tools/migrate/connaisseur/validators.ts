import { textAt } from '#shared/json/fields.ts'
import {
  anything,
  flag,
  integer,
  listOf,
  nonBlank,
  object,
  oneOf,
  optional,
  required,
  text,
} from '#shared/policy/document/shape.ts'
import type { Origin } from '../notes.ts'
import { type Demand, failClosed, type MigratedAttestor, requireAll, requireSome } from '../plan.ts'
import { given, isPublicSigstore, privateSigstore, toCosignKey } from '../signers.ts'

/** The major release, which says how the values are laid out. */
export type ConnaisseurRelease = 2 | 3

const word = optional(text)
const unread = optional(anything)

const trustRoot = object({
  name: required(nonBlank),
  key: word,
  cert: word,
  tsCert: word,
  keyless: optional(object({ issuer: word, issuerRegex: word, subject: word, subjectRegex: word })),
})

export const validatorShape = object({
  name: required(nonBlank),
  type: required(nonBlank),
  approve: optional(flag),
  trustRoots: optional(listOf(trustRoot)),
  trust_roots: optional(listOf(trustRoot)),
  host: unread,
  auth: unread,
  cert: unread,
  isAcr: unread,
  is_acr: unread,
})

export const connaisseurRuleShape = object({
  pattern: required(nonBlank),
  validator: word,
  with: optional(
    object({
      trustRoot: word,
      trust_root: word,
      threshold: optional(integer(0, Number.MAX_SAFE_INTEGER)),
      required: optional(listOf(text)),
      verifyInTransparencyLog: optional(flag),
      verifySCT: optional(flag),
      mode: optional(oneOf('mutate', 'insecureValidateOnly')),
      verificationLevel: optional(oneOf('strict', 'permissive', 'audit')),
      verifyTimestamp: optional(oneOf('always', 'afterCertExpiry')),
      delegations: unread,
    }),
  ),
})

export type ConnaisseurValidator = NonNullable<ReturnType<typeof validatorShape>>
export type ConnaisseurRule = NonNullable<ReturnType<typeof connaisseurRuleShape>>
type RuleOptions = NonNullable<ConnaisseurRule['with']>
type Root = NonNullable<ReturnType<typeof trustRoot>>

/** Translates a validator (located at `at`) with the options of a rule (at `ruleAt`). */
export function validatorDemand(
  validator: ConnaisseurValidator,
  options: RuleOptions,
  { release, at, ruleAt }: { release: ConnaisseurRelease; at: Origin; ruleAt: Origin },
): Demand {
  const { type } = validator
  if (type === 'static') return validator.approve === true
  if (type !== 'cosign' && type !== 'notation') {
    return failClosed(at.at('type'), `${type} is not supported: sign with cosign or Notation`)
  }
  if (validator.auth !== undefined) {
    at.at('auth').report(
      'note',
      'credentials are not migrated: add them to registries.credentials in the config',
    )
  }
  if (validator.cert !== undefined)
    at.at('cert').report('note', "the registry's CA is not carried over")
  const field = validator.trustRoots === undefined ? 'trust_roots' : 'trustRoots'
  const roots = (validator[field] ?? []).map((root, index) => ({
    root,
    origin: at.at(field, index),
  }))
  // Releases differ in which of them they take.
  if (new Set(roots.map(({ root }) => root.name)).size < roots.length) {
    return failClosed(at.at(field), 'two trust roots have the same name: rename one')
  }
  const [own, foreign] =
    release === 3 ? (['trustRoot', 'trust_root'] as const) : (['trust_root', 'trustRoot'] as const)
  if (options[foreign])
    return failClosed(ruleAt, `Connaisseur ${release} ignores ${foreign}: use ${own}`)
  const requested = options[own] || 'default'
  const pool = requested === '*' ? roots : roots.filter(({ root }) => root.name === requested)
  const needed = type === 'cosign' ? (options.required ?? []) : []
  const missing = needed.find((name) => !pool.some(({ root }) => root.name === name))
  if (pool.length === 0 || missing !== undefined) {
    return failClosed(
      ruleAt,
      `the trust root ${missing ?? requested} is not available to this rule: use one that is`,
    )
  }
  if (type === 'notation') return notationDemand(pool, options, ruleAt)
  const signed = pool.map(({ root, origin }): Demand => {
    const fields = translateCosign(root, validator, options, release, origin)
    return fields && { by: { name: root.name, origin, fields } }
  })
  const named = signed.filter((_, index) => needed.includes(pool[index]?.root.name ?? ''))
  if (requested !== '*' && (options.threshold ?? 0) > 1) {
    return failClosed(ruleAt, `one trust root cannot reach this threshold: set ${own} to "*"`)
  }
  const least = options.threshold || (named.length > 0 ? 1 : pool.length)
  return requireAll([requireAll(named), least <= named.length || { least, of: signed }])
}

function translateCosign(
  { key, keyless }: Root,
  { host }: ConnaisseurValidator,
  options: RuleOptions,
  release: ConnaisseurRelease,
  at: Origin,
): MigratedAttestor['fields'] | false {
  const rekor = typeof host === 'string' ? host : textAt(host, 'rekor')
  const rekorPubKey = textAt(host, 'rekorPubkey')
  // Release 2 checks a log only if the validator names one.
  const isLogged = release === 3 ? options.verifyInTransparencyLog !== false : rekor !== undefined
  if (isLogged && !rekorPubKey && !isPublicSigstore(rekor))
    return failClosed(at, privateSigstore(rekor))
  const ctlog = given({
    rekorPubKey,
    ctLogPubKey: keyless && textAt(host, 'ctLogPubkey'),
    insecureIgnoreTlog: !isLogged || undefined,
    insecureIgnoreSCT: (keyless && options.verifySCT === false) || undefined,
  })
  if (key || keyless === undefined) {
    return { cosign: { key: toCosignKey(key ?? '', undefined, at), ...given({ ctlog }) } }
  }
  const { issuer, issuerRegex: issuerRegExp, subject, subjectRegex: subjectRegExp } = keyless
  const identities = [given({ issuer, issuerRegExp, subject, subjectRegExp }) ?? {}]
  const roots = textAt(host, 'fulcioCert')
  return { cosign: { keyless: given({ identities, roots }), ...given({ ctlog }) } }
}

/** The selected roots are one trust store, and so are their timestamp authorities. */
function notationDemand(pool: { root: Root; origin: Origin }[], options: RuleOptions, at: Origin) {
  const { verificationLevel = 'strict', verifyTimestamp = 'always' } = options
  if (verificationLevel !== 'strict' || verifyTimestamp !== 'always') {
    at.at('with').report('closed', 'signatures and timestamps are always verified in full')
  }
  const tsaCerts = given({ value: pool.flatMap(({ root }) => root.tsCert ?? []).join('\n') })
  return requireSome(
    pool.map(({ root, origin }) => {
      const notary = { certs: { value: root.cert ?? '' }, ...given({ tsaCerts }) }
      return { by: { name: root.name, origin, fields: { notary } } }
    }),
  )
}
