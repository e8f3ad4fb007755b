import type { AdmissionError } from '../../errors.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed } from '../untrusted.ts'
import {
  AWS_SIGNER_PLUGIN,
  checkPluginVersion,
  PROFILE_VERSION,
  readSigningJob,
  SIGNING_JOB,
} from './aws-signer.ts'
import type { NotaryEnvelope } from './types.ts'

/** Media type of the signed payload. */
export const PAYLOAD_TYPE = 'application/vnd.cncf.notary.payload.v1+json'

const SIGNING_SCHEME = 'io.cncf.notary.signingScheme'
const SIGNING_TIME = 'io.cncf.notary.signingTime'
const AUTHENTIC_SIGNING_TIME = 'io.cncf.notary.authenticSigningTime'
const EXPIRY = 'io.cncf.notary.expiry'
const PLUGIN = 'io.cncf.notary.verificationPlugin'
const PLUGIN_MIN_VERSION = 'io.cncf.notary.verificationPluginMinVersion'

/** Names of unsigned attributes, the same in both envelopes. */
export const TIMESTAMP_SIGNATURE = 'io.cncf.notary.timestampSignature'

/** Critical attributes that are acted on. */
const UNDERSTOOD = new Set([SIGNING_SCHEME, AUTHENTIC_SIGNING_TIME, EXPIRY])
const UNDERSTOOD_WITH_AWS_SIGNER = new Set([
  ...UNDERSTOOD,
  PLUGIN,
  PLUGIN_MIN_VERSION,
  PROFILE_VERSION,
  SIGNING_JOB,
])

/** The signed attributes of an envelope, whatever its format. */
export interface SignedAttributes {
  contentType: unknown
  critical: readonly unknown[]
  /** The value of an attribute, or undefined when it is not there. */
  get(name: string): unknown
  /** Milliseconds since the epoch of an attribute that is a time in this format; throws for other values. */
  time(name: string): number
}

/**
 * Validates and reads the signed attributes. Throws `SIGNATURE_MALFORMED` unless every critical
 * attribute is understood and present, all that must be critical are, the payload type is the
 * Notary Project's, and the times fit the signing scheme. A signature that requires a verification
 * plugin is refused, since plugins cannot run here. The checks of AWS Signer's are built in.
 */
export function readAttributes(
  attributes: SignedAttributes,
): Pick<NotaryEnvelope, 'scheme' | 'signingTime' | 'expiry' | 'signingJob'> {
  const { contentType, get } = attributes
  if (contentType !== PAYLOAD_TYPE) throw unsupportedValue('payload type', contentType)
  const plugin = [PLUGIN, PLUGIN_MIN_VERSION].filter((name) => get(name) !== undefined)
  const isAwsSigner = get(PLUGIN) === AWS_SIGNER_PLUGIN
  if (plugin.length > 0 && !isAwsSigner) {
    throw unsupportedValue('verification plugin', get(PLUGIN))
  }
  const critical = readCritical(attributes, isAwsSigner ? UNDERSTOOD_WITH_AWS_SIGNER : UNDERSTOOD)
  const demandCritical = (name: string) => {
    if (!critical.has(name)) throw malformed(`attribute ${name} is not marked critical`)
  }
  for (const name of [SIGNING_SCHEME, ...plugin]) demandCritical(name)
  if (plugin.includes(PLUGIN_MIN_VERSION)) checkPluginVersion(get(PLUGIN_MIN_VERSION))
  const scheme = get(SIGNING_SCHEME)
  if (scheme !== 'notary.x509' && scheme !== 'notary.x509.signingAuthority') {
    throw unsupportedValue('signing scheme', scheme)
  }
  if (isAwsSigner && scheme === 'notary.x509') {
    throw malformed(`AWS Signer does not sign with scheme ${scheme}`)
  }
  const job = isAwsSigner ? { signingJob: readSigningJob(get) } : {}
  const [own, other] =
    scheme === 'notary.x509'
      ? [SIGNING_TIME, AUTHENTIC_SIGNING_TIME]
      : [AUTHENTIC_SIGNING_TIME, SIGNING_TIME]
  if (get(other) !== undefined) throw malformed(`attribute ${other} is not for scheme ${scheme}`)
  if (own === AUTHENTIC_SIGNING_TIME) demandCritical(own)
  const signingTime = attributes.time(own)
  if (get(EXPIRY) === undefined) return { scheme, signingTime, ...job }
  demandCritical(EXPIRY)
  const expiry = attributes.time(EXPIRY)
  if (expiry <= signingTime) throw malformed('it expires before it was signed')
  return { scheme, signingTime, expiry, ...job }
}

function readCritical(
  { critical, get }: SignedAttributes,
  understood: ReadonlySet<string>,
): ReadonlySet<string> {
  const names = new Set<string>()
  for (const name of critical) {
    if (typeof name !== 'string' || !understood.has(name)) {
      throw unsupportedValue('critical attribute', name)
    }
    if (names.has(name)) throw malformed(`attribute ${name} is marked critical twice`)
    if (get(name) === undefined) throw malformed(`critical attribute ${name} is missing`)
    names.add(name)
  }
  return names
}

/**
 * Returns the error for an unknown header value. A string or a number may be valid, and counts as
 * unsupported. Anything else is malformed.
 */
export function unsupportedValue(what: string, value: unknown): AdmissionError {
  return typeof value === 'string' || typeof value === 'number'
    ? new UnsupportedForm(`${what} ${JSON.stringify(value).slice(0, 80)} is not supported`)
    : malformed(`${what} is missing, or is neither a name nor a number`)
}
