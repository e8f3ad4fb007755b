// Changes of a project after which a rule about an image's name meets another name.
import type { JsonObject } from '#shared/json.ts'
import { requiring } from '#test/fakes/native-policies.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { getImage } from './cluster.ts'
import type { Files } from './files.ts'
import { digests, type ImageName } from './registries.ts'

export interface Change {
  before: Files
  after: Files
  /** The cluster's own admission policies. */
  native?: JsonObject[]
  image?: ImageName
  /** No Pod runs, whose own digest an audit would report. */
  isIdle?: boolean
  /** What the commands give as the cause of a denial. */
  cause?: string
}

/** `offline` is the exit code of a scan of `after` without a registry, if it is not 2 for unknown. */
export type Row = [name: string, outcome: Outcome, getChange: () => Change, offline?: 0 | 1]

/** Whether admission lets the Pod in before the change, and after it. */
type Outcome = 'is denied' | 'runs' | 'runs again' | 'is still denied'

export const tagOf = (image: ImageName) => getImage({ name: '', image })
const all = (test: string) => `object.spec.containers.all(c, ${test})`

export const VERSION_AT_END = all("c.image.matches(':[0-9.]+$')")
export const HAS_DIGEST = all("c.image.contains('@')")
export const BANS_TAG = all("!c.image.endsWith(':1.0')")
const POD_ONLY = { autogen: { podControllers: { controllers: [] } } }

export function validating(expression: string, spec: object = POD_ONLY) {
  const validations = [{ expression }]
  return requireTeam('names', ['pods'], {
    spec: { validationActions: ['Deny'], validations, ...spec },
  })
}

function exception(kind: string, name: string, spec: object) {
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'waiver', namespace: 'shop' },
    spec: { policyRefs: [{ kind, name }], ...spec },
  }
}

const allowing = (images: string[], image = 'c.image') => [
  validating(all(`${image} in exceptions.allowedImages`), {}),
  exception('ValidatingPolicy', 'names', { images }),
]

const ifAny = (test: string) => [
  { name: 'by-name', expression: `object.spec.containers.exists(c, ${test})` },
]
const exempting = (test: string) =>
  exception('ImageValidatingPolicy', 'signed', { matchConditions: ifAny(test) })
const BY_TAG = () => exempting(`c.image == '${tagOf('unsigned')}'`)
export const forImage = (image: string) =>
  exception('ImageValidatingPolicy', 'signed', { images: [image] })
const BY_DIGEST = () => exempting(`c.image.endsWith('${digests.get('unsigned')}')`)

const NO_AUTOGEN = `  autogen: ${JSON.stringify(POD_ONLY.autogen)}`

/** An image policy that verifies nothing. */
function other(validationConfigurations: object, spec: object = {}) {
  const configured = { validationConfigurations: { required: false, ...validationConfigurations } }
  return policyDocument({ ...POD_ONLY, ...configured, ...spec }, 'other')
}

/** It finds an image only by a digest that another policy has added. */
const blocking = () =>
  other(
    { mutateDigest: false, verifyDigest: false },
    {
      matchImageReferences: [{ glob: `*@${digests.get('both')}` }],
      validations: [{ expression: 'images.containers.size() == 0' }],
    },
  )

const files = (action: 'Audit' | 'Deny', more: object[] = [], spec = NO_AUTOGEN): Files => ({
  ...{ action, more, spec },
  config: { exceptions: { clusterWide: ['shop'] } },
})

export const toDeny = (more: object[] = [], spec?: string) => ({
  before: files('Audit', more, spec),
  after: files('Deny', more, spec),
})
export const toTrial = (more: object[] = []) => ({
  before: files('Deny', more),
  after: files('Audit', more),
})
const adding = (policy: object, more: object[] = [], action: 'Audit' | 'Deny' = 'Deny') => ({
  before: files(action, more),
  after: files(action, [...more, policy]),
})

const [ADDED, MISSING] = [{ cause: DIGEST_SAYS.added }, { cause: DIGEST_SAYS.missing }]
const UNSIGNED = { image: 'unsigned' } as const

// biome-ignore format: one row per line
export const ROWS: Row[] = [
  ['Deny beside a list of allowed tags', 'runs', () => toDeny(allowing([tagOf('both')]))],
  ["Deny beside the cluster's rule for version tags", 'is denied', () => ({ ...toDeny(), native: requiring(VERSION_AT_END), ...ADDED }), 1],
  ['Deny beside a list that follows the advice', 'runs', () => toDeny(allowing([tagOf('both')], "c.image.split('@')[0]"))],
  ['Deny beside a list that has the digest too', 'runs', () => toDeny(allowing([tagOf('both'), `${tagOf('both')}@${digests.get('both')}`]))],
  ['Deny beside a new rule for digests', 'runs', () => ({ ...toDeny(), after: files('Deny', [validating(HAS_DIGEST)]) })],
  ["Deny beside the cluster's rule for digests", 'runs again', () => ({ ...toDeny(), native: requiring(HAS_DIGEST) }), 1],
  ['a trial again beside a rule for digests', 'is denied', () => ({ ...toTrial([validating(HAS_DIGEST)]), ...MISSING }), 1],
  ["a trial again beside the cluster's rule for digests", 'is denied', () => ({ ...toTrial(), native: requiring(HAS_DIGEST), ...MISSING }), 1],
  ['a trial again beside an image policy that only requires digests', 'is denied', () => toTrial([other({ mutateDigest: false })]), 1],
  ['a trial again with a new rule for version tags', 'runs', () => ({ ...toTrial(), after: files('Audit', [validating(VERSION_AT_END)]) })],
  ['a ban of a digest that a denying policy adds', 'is denied', () => adding(blocking())],
  ['a ban of a digest that only a trial resolves', 'runs', () => ({ ...adding(blocking(), [], 'Audit'), isIdle: true })],
  ['a ban of a tag that gets a digest', 'is denied', () => adding(validating(BANS_TAG)), 1],
  ['Deny with an exception for every digest of the repository', 'is denied', () => ({ ...toDeny([forImage(`${tagOf('unsigned').replace(':1.0', '')}@sha256:*`)]), ...UNSIGNED })],
  ['Deny with an exception for the digest of the tag', 'runs', () => ({ ...toDeny([forImage(`${tagOf('unsigned')}@${digests.get('unsigned')}`)]), ...UNSIGNED })],
  ['Deny with an exception whose condition names the tag', 'runs', () => ({ ...toDeny([BY_TAG()]), ...UNSIGNED }), 0],
  ['Deny with an exception whose condition names the digest', 'runs', () => ({ ...toDeny([BY_DIGEST()]), ...UNSIGNED })],
  ['Deny with an exception for any digest', 'is denied', () => ({ ...toDeny([exempting("c.image.contains('@')")]), ...UNSIGNED })],
  ['a policy that needs the digest of an exempt tag', 'runs', () => ({ ...adding(other({}), [BY_TAG()]), ...UNSIGNED })],
  ["another policy after the cluster's rule has stopped the Pod", 'is still denied', () => ({ ...adding(other({})), native: requiring(VERSION_AT_END), ...ADDED }), 1],
  ['another policy after a rule has stopped the Pod', 'is still denied', () => adding(other({}), [validating(BANS_TAG)]), 1],
]
