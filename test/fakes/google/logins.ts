import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { checkSignature } from '../sigv4-check.ts'
import { checkAssertion } from './assertion.ts'
import { type Answer, type Call, type Grant, parseObject, refuse } from './types.ts'

export const PROVIDER = 'projects/123/locations/global/workloadIdentityPools/pool/providers/idp'
export const ACCOUNT = 'verifier@shop.iam.gserviceaccount.com'
/** The service account that every other principal may impersonate. */
export const TARGET = 'release@shop.iam.gserviceaccount.com'
export const TARGET_URL = `https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/${TARGET}:generateAccessToken`

/** The variables of the AWS role that the provider trusts. */
export const AWS_ROLE = {
  AWS_REGION: 'eu-central-1',
  AWS_ACCESS_KEY_ID: 'AKIDEXAMPLE',
  AWS_SECRET_ACCESS_KEY: 'aws-s3cr3t',
  AWS_SESSION_TOKEN: 'aws-session-s3cr3t',
}

/** What `gcloud auth application-default login` writes. */
export const USER = {
  type: 'authorized_user',
  client_id: 'gcloud.apps.googleusercontent.com',
  client_secret: 'client-s3cr3t',
  refresh_token: 'refresh-s3cr3t',
}

const AUDIENCE = `//iam.googleapis.com/${PROVIDER}`
const SCOPE_START = 'https://www.googleapis.com/auth/'
const LIFETIME_SECONDS = 3599

const accountKeys = generateKeyPairSync('rsa', { modulusLength: 2048 })

export const SERVICE_ACCOUNT_KEY = {
  type: 'service_account',
  project_id: 'shop',
  client_email: ACCOUNT,
  private_key_id: 'k1',
  private_key: accountKeys.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
}

/** What `gcloud iam workload-identity-pools create-cred-config` writes. */
export function describeExternalAccount(source: object, more: object = {}) {
  const type = 'environment_id' in source ? 'aws:token-type:aws4_request' : 'oauth:token-type:jwt'
  return {
    type: 'external_account',
    audience: AUDIENCE,
    subject_token_type: `urn:ietf:params:${type}`,
    token_url: 'https://sts.googleapis.com/v1/token',
    credential_source: source,
    ...more,
  }
}

/** Google's OAuth 2 endpoint, its Security Token Service, impersonation and the metadata server. */
export class FakeLogins {
  /** The access tokens that are valid. */
  readonly grants = new Map<string, Grant>()
  /** The token of the workload that the provider trusts. */
  subjectToken = 'projected-s3cr3t'
  readonly #now: () => number

  constructor(now: () => number) {
    this.#now = now
  }

  issue(principal: string, scopes: readonly string[] = ['cloud-platform']): string {
    const token = `ya29.s3cr3t-${randomBytes(12).toString('hex')}`
    const names = scopes.map((scope) => scope.replace(SCOPE_START, ''))
    this.grants.set(token, { principal, scopes: names })
    return token
  }

  findGrant({ headers }: Call): Grant | undefined {
    return this.grants.get(/^Bearer (.+)$/.exec(headers.authorization ?? '')?.[1] ?? '')
  }

  /** Undefined for a call that is not a login. */
  handle(call: Call): Answer | undefined {
    const route = `${call.method} ${decodeURIComponent(call.url.pathname)}`
    if (route === 'POST /token') return this.#grant(call, this.#checkOAuth(call))
    if (route === 'POST /v1/token') return this.#grant(call, this.#checkExchange(call))
    if (route.startsWith('POST /v1/projects/-/serviceAccounts/')) return this.#impersonate(call)
    if (route !== 'GET /computeMetadata/v1/instance/service-accounts/default/token')
      return undefined
    if (call.headers['metadata-flavor'] !== 'Google') return { status: 403, body: {} }
    const scopes = call.url.searchParams.get('scopes')?.split(',') ?? ['cloud-platform']
    return this.#grant(call, { principal: 'workload', scopes })
  }

  #grant({ body }: Call, grant: Grant | undefined): Answer {
    if (grant === undefined)
      return { status: 400, body: { error: 'invalid_grant', error_description: body } }
    const token = this.issue(grant.principal, grant.scopes)
    return {
      status: 200,
      body: { access_token: token, token_type: 'Bearer', expires_in: LIFETIME_SECONDS },
    }
  }

  #checkOAuth({ body }: Call): Grant | undefined {
    const form = new URLSearchParams(body)
    if (form.get('grant_type') === 'refresh_token') {
      const names = ['client_id', 'client_secret', 'refresh_token'] as const
      const isRight = names.every((name) => form.get(name) === USER[name])
      return isRight ? { principal: 'user', scopes: ['cloud-platform'] } : undefined
    }
    const account = { email: ACCOUNT, keyId: 'k1', publicKey: accountKeys.publicKey }
    const scopes = checkAssertion(form, account, this.#now())
    return scopes && { principal: ACCOUNT, scopes }
  }

  #checkExchange({ body }: Call): Grant | undefined {
    const form = Object.fromEntries(new URLSearchParams(body))
    const { subject_token: token = '', subject_token_type: type, scope } = form
    const isExchange =
      form.grant_type === 'urn:ietf:params:oauth:grant-type:token-exchange' &&
      form.requested_token_type === 'urn:ietf:params:oauth:token-type:access_token' &&
      form.audience === AUDIENCE
    if (!isExchange || !scope) return undefined
    const scopes = scope.split(' ')
    if (type === 'urn:ietf:params:oauth:token-type:jwt' && token === this.subjectToken)
      return { principal: 'federated', scopes }
    if (type === 'urn:ietf:params:aws:token-type:aws4_request' && isAwsRole(token, this.#now()))
      return { principal: 'aws-role', scopes }
    return undefined
  }

  #impersonate(call: Call): Answer {
    const caller = this.findGrant(call)
    if (caller === undefined) return refuse(call, 'UNAUTHENTICATED')
    const isAllowed =
      decodeURIComponent(call.url.pathname) === new URL(TARGET_URL).pathname &&
      caller.scopes.some((scope) => scope === 'cloud-platform' || scope === 'iam')
    if (!isAllowed) return refuse(call, 'PERMISSION_DENIED')
    const { scope } = parseObject(call.body)
    if (!Array.isArray(scope) || scope.length === 0) return refuse(call, 'INVALID_ARGUMENT')
    const expireTime = new Date(this.#now() + LIFETIME_SECONDS * 1000).toISOString()
    return { status: 200, body: { accessToken: this.issue(TARGET, scope), expireTime } }
  }
}

/** Does what AWS does when Google sends it the signed request. */
function isAwsRole(token: string, now: number): boolean {
  const { url, method, headers: listed } = parseObject(decodeURIComponent(token))
  const query = 'Action=GetCallerIdentity&Version=2011-06-15'
  const [, host, region] =
    new RegExp(`^https://(sts\\.([a-z0-9-]+)\\.amazonaws\\.com)/?\\?${query}$`).exec(`${url}`) ?? []
  if (host === undefined || method !== 'POST' || !Array.isArray(listed)) return false
  const headers = Object.fromEntries(listed.map(({ key, value }) => [key.toLowerCase(), value]))
  const signed = checkSignature(
    { method, host, path: `/?${query}`, headers, body: '' },
    {
      accessKeyId: AWS_ROLE.AWS_ACCESS_KEY_ID,
      secretAccessKey: AWS_ROLE.AWS_SECRET_ACCESS_KEY,
      sessionToken: AWS_ROLE.AWS_SESSION_TOKEN,
    },
    { service: 'sts', now },
  )
  return (
    'region' in signed &&
    signed.region === region &&
    headers['x-goog-cloud-target-resource'] === AUDIENCE
  )
}
