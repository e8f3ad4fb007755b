import { createLazyAwsSigner } from '#functions/adapters/aws/lazy-signer.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import {
  ACCOUNT,
  AWS_CHAIN,
  AWS_ROOT,
  bySigner,
  EXPIRY,
  type FakeSigner,
  GOV_ROOT,
  JOB,
  JOB_ATTRIBUTE,
  LEAF,
  type NotaryPolicyOptions,
  notaryPolicy,
  PLUGIN,
  PROFILE,
  PROFILE_ATTRIBUTE,
  SCHEME,
  SIGNED_AT,
  type SignerFailure,
  VERSION,
} from '#test/fakes/aws-signer.ts'
import type { EnvelopeOptions } from '#test/fakes/notary.ts'
import { type Minted, mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { NO_KMS, type World } from '#test/fakes/world.ts'

/** Signatures that both Countersign and AWS's plugin with notation-go are asked about. */
export interface SignerCase {
  name: string
  /** Defaults to an envelope of AWS Signer under `PROFILE`. */
  envelope?: EnvelopeOptions
  /** Defaults to the test root of AWS Signer. */
  root?: Minted
  /** Defaults to `PROFILE`. */
  identities?: readonly string[]
  revoked?: string
  failure?: SignerFailure | 'reset'
  /** `admitted`, or a part of the denial. */
  says: string
  /** Set for a form that is not supported, on which the verdict is inconclusive. */
  isUnsupported?: true
  /** Whether AWS Signer is called. */
  asks?: true
  /** Set where Countersign refuses what notation-go accepts. */
  isStricter?: true
}

export const SHARED_CA = mintRoot()
const customer = (name: string) => [
  mint({ issuer: SHARED_CA, subject: NOTARY_NAME(name) }),
  SHARED_CA,
]
export const byCustomer = (name: string): EnvelopeOptions => ({
  format: 'JWS',
  chain: customer(name),
})
export const subject = (name: string) => `x509.subject: C=US, ST=WA, O=Example, CN=${name}`

const OTHER = 'arn:aws:signer:eu-west-1:444455556666:/signing-profiles/release'
const GOV = 'arn:aws-us-gov:signer:us-gov-west-1:111122223333'
const MIN_VERSION = 'io.cncf.notary.verificationPluginMinVersion'
const ADMITTED = { says: 'admitted', asks: true } as const
const UNTRUSTED = 'is not a trusted identity'
const UNANCHORED = 'the attestor does not trust its root with a signing profile'
const as = (arn: string) => bySigner({ [PROFILE_ATTRIBUTE]: arn })
const unknown = (why: string) =>
  ({
    says: `revocation status is unknown: AWS Signer GetRevocationStatus in eu-west-1: ${why}`,
    asks: true,
  }) as const
const NO_LIST = unknown('the response has no list of revoked entities')

export const SIGNER_CASES: readonly SignerCase[] = [
  { name: 'a trusted profile, whose leaf has expired since', ...ADMITTED },
  { name: 'a trusted version of a profile', identities: [VERSION], ...ADMITTED },
  { name: 'one of several profiles', identities: [OTHER, PROFILE], ...ADMITTED },
  {
    name: 'a profile in another case',
    identities: [PROFILE.replace('release', 'Release')],
    ...ADMITTED,
  },
  {
    name: 'a signature that does not expire',
    envelope: bySigner({ [EXPIRY]: undefined }),
    ...ADMITTED,
  },
  {
    name: 'a profile and a job that are not marked critical',
    envelope: bySigner({}, [PROFILE_ATTRIBUTE, JOB_ATTRIBUTE]),
    ...ADMITTED,
  },
  {
    name: 'an old least version of the plugin',
    envelope: bySigner({ [MIN_VERSION]: '1.0.0' }),
    ...ADMITTED,
  },
  {
    name: 'a profile in GovCloud',
    envelope: {
      ...bySigner({
        [PROFILE_ATTRIBUTE]: VERSION.replace(ACCOUNT, GOV),
        [JOB_ATTRIBUTE]: JOB.replace(ACCOUNT, GOV),
      }),
      chain: [mint({ ...LEAF, issuer: GOV_ROOT }), GOV_ROOT],
    },
    root: GOV_ROOT,
    identities: [PROFILE.replace(ACCOUNT, GOV)],
    ...ADMITTED,
  },
  {
    name: "another customer's profile of the same name",
    envelope: as(`${OTHER}/Ab3dEf7hIj`),
    says: UNTRUSTED,
  },
  {
    name: 'the same name in another region',
    envelope: as(VERSION.replace('eu-west-1', 'us-east-1')),
    says: UNTRUSTED,
  },
  {
    name: 'a profile whose name only starts alike',
    envelope: as(`${PROFILE}2/Ab3dEf7hIj`),
    says: UNTRUSTED,
  },
  {
    name: 'another version than the trusted one',
    identities: [`${PROFILE}/0000000000`],
    says: UNTRUSTED,
  },
  {
    name: 'a profile without a version',
    envelope: as(PROFILE),
    says: 'is not the ARN of a signing profile',
  },
  {
    name: 'no profile',
    envelope: bySigner({ [PROFILE_ATTRIBUTE]: undefined }),
    says: 'is not the ARN of a signing profile',
  },
  {
    name: 'no job',
    envelope: bySigner({ [JOB_ATTRIBUTE]: undefined }),
    says: 'is not the ARN of a signing job',
  },
  {
    name: 'the trusted profile under another root',
    envelope: { ...bySigner(), chain: customer('x') },
    says: UNANCHORED,
  },
  { name: "the trusted profile under another partition's root", root: GOV_ROOT, says: UNANCHORED },
  {
    name: 'a foreign leaf in front of the real chain',
    envelope: {
      ...bySigner(),
      chain: [mint({ ...LEAF, issuer: GOV_ROOT }), ...AWS_CHAIN.slice(1)],
    },
    says: 'is not issued by',
  },
  {
    name: 'an altered signature',
    envelope: { ...bySigner(), touchSignature: true },
    says: 'the signature does not match',
  },
  {
    name: 'a signature of another image',
    envelope: {
      ...bySigner(),
      payload: {
        targetArtifact: { mediaType: 'a/b', digest: `sha256:${'0'.repeat(64)}`, size: 1 },
      },
    },
    says: 'it signs a different artifact',
  },
  {
    name: 'an expired signature',
    envelope: bySigner({ [EXPIRY]: { time: '2025-07-01T00:00:00Z' } }),
    says: 'it expired',
  },
  {
    name: 'a signing time at which the leaf had expired',
    envelope: bySigner({ [SIGNED_AT]: { time: '2025-06-05T00:00:00Z' } }),
    says: 'not valid at the authentic signing time',
  },
  {
    name: 'another plugin',
    envelope: bySigner({ [PLUGIN]: 'com.example.plugin' }),
    says: 'verification plugin "com.example.plugin" is not supported',
    isUnsupported: true,
  },
  {
    name: 'a plugin that is not marked critical',
    envelope: bySigner({}, [PLUGIN]),
    says: 'is not marked critical',
  },
  {
    name: 'a later version of the plugin',
    envelope: bySigner({ [MIN_VERSION]: '1.1.0' }),
    isUnsupported: true,
    says: "a version of AWS Signer's plugin",
  },
  {
    name: 'an invalid minimum version of the plugin',
    envelope: bySigner({ [MIN_VERSION]: 'x' }),
    isUnsupported: true,
    says: "a version of AWS Signer's plugin",
  },
  {
    name: 'an unknown critical attribute',
    envelope: bySigner({ 'com.example.more': 'x' }),
    isUnsupported: true,
    says: 'is not supported',
  },
  {
    name: 'a profile without the plugin',
    envelope: bySigner({ [PLUGIN]: undefined }, [PROFILE_ATTRIBUTE, JOB_ATTRIBUTE]),
    says: UNTRUSTED,
  },
  {
    name: 'the plugin with the scheme of CAs',
    envelope: bySigner(
      {
        [SCHEME]: 'notary.x509',
        [SIGNED_AT]: undefined,
        'io.cncf.notary.signingTime': { time: '2025-06-02T00:00:00Z' },
      },
      ['io.cncf.notary.signingTime'],
    ),
    says: 'AWS Signer does not sign with scheme notary.x509',
  },
  {
    name: 'a revoked job',
    revoked: JOB,
    says: `AWS Signer has revoked signing job ${JOB}`,
    asks: true,
  },
  {
    name: 'a revoked profile',
    revoked: VERSION,
    says: `AWS Signer has revoked signing profile ${VERSION}`,
    asks: true,
  },
  {
    name: 'a revoked certificate',
    revoked: 'leaf',
    says: 'AWS Signer has revoked a certificate',
    asks: true,
  },
  {
    name: 'a missing permission',
    failure: {
      status: 403,
      errorType: 'AccessDeniedException',
      body: '{"message":"Credential=echoed"}',
    },
    ...unknown('answered 403 AccessDeniedException: allow signer:GetRevocationStatus'),
  },
  {
    name: 'throttling',
    failure: { status: 429, errorType: 'TooManyRequestsException' },
    ...unknown('answered 429'),
  },
  {
    name: 'an outage',
    failure: { status: 500, errorType: 'InternalServiceErrorException' },
    ...unknown('answered 500'),
  },
  { name: 'a closed connection', failure: 'reset', ...unknown('connection failed') },
  {
    name: 'a page for an answer',
    failure: { status: 200, body: '<html>' },
    ...unknown('sent a response that cannot be parsed'),
  },
  {
    name: 'a text in place of the list',
    failure: { status: 200, body: '{"revokedEntities":"no"}' },
    ...NO_LIST,
  },
  {
    name: 'an answer without the list',
    failure: { status: 200, body: '{}' },
    ...NO_LIST,
    isStricter: true,
  },
  { name: 'an empty answer', failure: { status: 200, body: '' }, ...NO_LIST, isStricter: true },
  ...[
    { name: 'a trusted subject under a shared CA', envelope: byCustomer('shop'), says: 'admitted' },
    { name: 'another subject under that CA', envelope: byCustomer('rival'), says: UNTRUSTED },
    {
      name: "a trusted subject's claim to be AWS Signer",
      envelope: { ...bySigner(), chain: customer('shop') },
      says: UNANCHORED,
    },
  ].map((each) => ({ ...each, root: SHARED_CA, identities: [subject('shop')] })),
]

/** Makes the fake answer as a case says, and forgets earlier requests. */
export function arrange(signer: FakeSigner, { revoked, failure }: Partial<SignerCase> = {}): void {
  signer.requests.length = 0
  signer.revoked.clear()
  signer.failures.clear()
  if (revoked !== undefined) signer.revoked.add(revoked)
  if (failure !== undefined) signer.failures.set(JOB, failure)
}

export function toPolicy({
  root = AWS_ROOT,
  identities = [PROFILE],
}: SignerCase): NotaryPolicyOptions {
  return { identities, notary: { certs: { value: pemOf(root) } } }
}

/** A registry client and a verifier that asks the fake, with empty caches. */
export function createSignerLive({ registry, clock }: World, { env }: FakeSigner) {
  const now = () => clock.now
  const credentials = async () => undefined
  const awsSigner = createLazyAwsSigner({ env }, now)
  return {
    registry: createRegistryClient({ fetch, now, credentials, plainHttpHosts: [registry.host] }),
    verifier: createVerifier({
      now,
      kms: createKmsKeys({ port: NO_KMS, now }),
      revocation: { fetch, awsSigner },
    }),
  }
}

export function createSignerEngine(
  world: World,
  signer: FakeSigner,
  policy: NotaryPolicyOptions = {},
  live = createSignerLive(world, signer),
) {
  return world.engine([JSON.stringify(notaryPolicy(policy))], { live: async () => live })
}
