import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import type { LocalRegistry } from '#cli/emulators/registry/server.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { type EnvelopeOptions, type Headers, mintEnvelope } from './notary.ts'
import { type Attributes, mint, mintIntermediate, mintRoot, pemOf } from './pki.ts'
import { checkSignature } from './sigv4-check.ts'

/** Envelopes as AWS Signer writes them, under a test root, and its `GetRevocationStatus`. */

export const ACCOUNT = 'arn:aws:signer:eu-west-1:111122223333'
export const PROFILE = `${ACCOUNT}:/signing-profiles/release`
export const VERSION = `${PROFILE}/Ab3dEf7hIj`
export const JOB = `${ACCOUNT}:/signing-jobs/5808635f-0000-4000-8000-c95f827b50f4`

export const PLUGIN = 'io.cncf.notary.verificationPlugin'
export const SCHEME = 'io.cncf.notary.signingScheme'
export const SIGNED_AT = 'io.cncf.notary.authenticSigningTime'
export const EXPIRY = 'io.cncf.notary.expiry'
export const PROFILE_ATTRIBUTE = 'com.amazonaws.signer.signingProfileVersion'
export const JOB_ATTRIBUTE = 'com.amazonaws.signer.signingJob'

export const awsName = (commonName: string): Attributes => [
  ['2.5.4.6', 'US'],
  ['2.5.4.10', 'AWS'],
  ['2.5.4.11', 'Cryptography'],
  ['2.5.4.8', 'WA'],
  ['2.5.4.3', commonName],
]

const named = (name: string) =>
  ({
    subject: awsName(name),
    keyName: name,
    spec: 'P-384',
    hash: 'sha384',
  }) as const

export const AWS_ROOT = mintRoot(named('AWS Signer Code Signing Root CA G1'))
export const GOV_ROOT = mintRoot(named('AWS Signer Code Signing GovCloud (US) Root CA G1'))
const middle = mintIntermediate(AWS_ROOT, named('AWS Signer Code Signing Int CA G1'))
export const REGIONAL = mintIntermediate(middle, named('AWS Signer eu-west-1 Code Signing CA G1'))

/** AWS's leaves last three days, so that of an image in use has mostly expired. */
export const LEAF = {
  ...named('AWS Signer'),
  validity: [new Date('2025-06-01T00:00:00Z'), new Date('2025-06-04T00:00:00Z')],
} as const
export const AWS_CHAIN = [mint({ ...LEAF, issuer: REGIONAL }), REGIONAL, middle, AWS_ROOT]

/** The options of an envelope of AWS Signer. Every attribute but `optional` is marked critical. */
export function bySigner(changes: Headers = {}, optional: readonly string[] = []): EnvelopeOptions {
  const attributes: Headers = {
    [SCHEME]: 'notary.x509.signingAuthority',
    [SIGNED_AT]: { time: '2025-06-02T10:51:39Z' },
    [EXPIRY]: { time: '2100-01-01T00:00:00Z' },
    [PLUGIN]: 'com.amazonaws.signer.notation.plugin',
    [PROFILE_ATTRIBUTE]: VERSION,
    [JOB_ATTRIBUTE]: JOB,
    'io.cncf.notary.signingTime': undefined,
    ...changes,
  }
  const crit = Object.keys(attributes).filter(
    (name) => attributes[name] !== undefined && !optional.includes(name),
  )
  return { format: 'JWS', chain: AWS_CHAIN, signed: { ...attributes, crit } }
}

/** Pushes an image with these signatures, and returns its name with the digest. */
export async function pushWithEnvelopes(
  { url, host }: LocalRegistry,
  repository: string,
  ...signatures: readonly (EnvelopeOptions | ReturnType<typeof mintEnvelope>)[]
): Promise<string> {
  const target = { url, repository }
  const descriptor = await pushImage(target, { text: repository })
  for (const options of signatures) {
    const { envelope, mediaType } =
      'envelope' in options
        ? options
        : mintEnvelope({ payload: { targetArtifact: descriptor }, ...options })
    await pushReferrer(target, descriptor, {
      artifactType: 'application/vnd.cncf.notary.signature',
      layers: [{ mediaType, bytes: envelope }],
    })
  }
  return `${host}/${repository}@${descriptor.digest}`
}

export interface NotaryPolicyOptions {
  /** The identities of attestor `a`, the annotation's text, or null for no annotation. */
  identities?: readonly string[] | string | null
  notary?: object
  annotations?: Record<string, string>
}

/** A policy that wants every container signed for attestor `a`: by default, under `PROFILE`. */
export function notaryPolicy(options: NotaryPolicyOptions = {}, name = 'signed') {
  const { identities = [PROFILE], notary = { certs: { value: pemOf(AWS_ROOT) } } } = options
  const text = typeof identities === 'string' ? identities : JSON.stringify({ a: identities })
  const annotations = {
    ...(identities !== null && { 'countersign.dev/notary-identities': text }),
    ...options.annotations,
  }
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
  const validations = [{ expression, message: 'not signed' }]
  return {
    ...policyDocument({ attestors: [{ name: 'a', notary }], validations }),
    metadata: { name, annotations },
  }
}

export interface SignerFailure {
  status: number
  errorType?: string
  body?: string
}

export interface FakeSigner {
  url: string
  /** The variables that lead the SDK here. */
  env: Record<string, string>
  /** The sorted query of every request with a valid signature, and the region that it is signed for. */
  requests: { region: string; query: string[][] }[]
  /** Revoked ARNs. `leaf` stands for the hash of any first certificate. */
  revoked: Set<string>
  /** Answers in place of the right one, by the job's ARN. `reset` closes the connection. */
  failures: Map<string, SignerFailure | 'reset'>
  close(): Promise<void>
}

const CALLER = { accessKeyId: 'test', secretAccessKey: 'test' }

export async function startAwsSigner(): Promise<FakeSigner> {
  const requests: FakeSigner['requests'] = []
  const revoked = new Set<string>()
  const failures: FakeSigner['failures'] = new Map()
  const answer = ({ url = '', method = '', headers }: http.IncomingMessage) => {
    const { pathname, searchParams } = new URL(url, 'http://localhost')
    const query = [...searchParams].toSorted((a, b) => (a.join('=') < b.join('=') ? -1 : 1))
    const path = `${pathname}?${query.map((pair) => pair.map(encodeURIComponent).join('=')).join('&')}`
    const request = { method, host: headers.host ?? '', path, headers, body: '' }
    const signed = checkSignature(request, CALLER, { service: 'signer', now: Date.now() })
    if ('error' in signed) return { status: 403, errorType: signed.error }
    if (method !== 'GET' || pathname !== '/revocations') return { status: 404 }
    requests.push({ region: signed.region, query })
    const [job, version] = ['jobArn', 'profileVersionArn'].map(
      (name) => searchParams.get(name) ?? '',
    )
    const revokedEntities = [
      ...[job, version].filter((arn) => revoked.has(arn!)),
      ...(revoked.has('leaf') ? [searchParams.get('certificateHashes')] : []),
    ]
    return failures.get(job!) ?? { status: 200, body: JSON.stringify({ revokedEntities }) }
  }
  const server = http.createServer((request, response) => {
    const found: SignerFailure | 'reset' = answer(request)
    if (found === 'reset') return void request.socket.destroy()
    const { status, errorType, body = '{}' } = found
    response.writeHead(status, {
      'content-type': 'application/json',
      ...(errorType && { 'x-amzn-errortype': errorType }),
    })
    response.end(body)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const env = {
    AWS_ENDPOINT_URL_SIGNER_DATA: url,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ACCESS_KEY_ID: CALLER.accessKeyId,
    AWS_SECRET_ACCESS_KEY: CALLER.secretAccessKey,
  }
  const close = () =>
    new Promise<void>((resolve) => {
      server.close(() => resolve())
      server.closeAllConnections()
    })
  return { url, env, requests, revoked, failures, close }
}
