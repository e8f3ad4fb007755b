import { type KeyObject, randomBytes } from 'node:crypto'
import { createServer, type IncomingMessage } from 'node:http'
import { InjectedFailures } from '#cli/emulators/registry/failures.ts'
import { answer, type RegistryReply } from '#cli/emulators/registry/routes.ts'
import type { RecordedRequest } from '#cli/emulators/registry/server.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { type AzureAccount, FakeEntra } from './azure/entra.ts'
import { FakeKeyVault } from './azure/key-vault.ts'
import { checkAssertion } from './google/assertion.ts'
import { checkSignature, type SigningCaller } from './sigv4-check.ts'

/** The accounts that the fake providers accept. */
export interface CloudAccounts {
  aws: SigningCaller
  google: { email: string; keyId: string; publicKey: KeyObject }
  azure: AzureAccount
}

/** The credentials that the providers issue; test registries must accept them. */
export interface CloudLogins {
  /** Password of the user `AWS`. */
  ecr: string
  /** Password of the user `oauth2accesstoken`. */
  google: string
  /** The start of every token of Entra ID. */
  azure: string
  /** Refresh token of every Azure registry. */
  acr: string
}

/**
 * The cloud providers' registry login endpoints on loopback. Each validates requests as the real
 * one does.
 */
export interface CloudEmulator {
  /** `http://127.0.0.1:<port>`. Callers name the endpoint they mean as `x-forwarded-host`. */
  readonly url: string
  readonly logins: CloudLogins
  readonly entra: FakeEntra
  readonly keyVault: FakeKeyVault
  /** Matched against strings such as `POST oauth2.googleapis.com/token`. */
  readonly failures: InjectedFailures
  readonly requests: RecordedRequest[]
  close(): Promise<void>
}

interface Call {
  host: string
  pathname: string
  headers: IncomingMessage['headers']
  body: string
}

interface Answer {
  status: number
  body: object
}

interface Setup {
  accounts: CloudAccounts
  logins: CloudLogins
  /** Epoch milliseconds. */
  now: () => number
}

/** Starts all endpoints on one free port. */
export async function startClouds(
  accounts: CloudAccounts,
  now: () => number,
): Promise<CloudEmulator> {
  const secret = (name: string) => `${name}-${randomBytes(12).toString('hex')}`
  const logins = {
    ecr: secret('ecr'),
    google: secret('google'),
    azure: secret('azure'),
    acr: secret('acr'),
  }
  const entra = new FakeEntra(accounts, logins)
  const keyVault = new FakeKeyVault(entra, accounts.azure.tenant, now)
  const failures = new InjectedFailures()
  const requests: RecordedRequest[] = []
  const server = createServer(async (request, response) => {
    const body = (await readRequestBody(request)).toString('utf8')
    const { method = '', url = '/', headers } = request
    const host = String(headers['x-forwarded-host'])
    requests.push({ method, url: `${host}${url}`, headers, body })
    const { pathname } = new URL(url, 'http://cloud')
    const failure = failures.take(`${method} ${host}${pathname}`)
    const call = { host, pathname, headers, body }
    const inAzure = { method, url: new URL(`https://${host}${url}`), headers, body }
    const reply = () =>
      entra.answer(inAzure) ??
      keyVault.answer(inAzure) ??
      toReply(method, handle(call, { accounts, logins, now }))
    answer(response, method, url, reply, failure)
  })
  return {
    url: `http://127.0.0.1:${await listenLocally(server)}`,
    logins,
    entra,
    keyVault,
    failures,
    requests,
    close: () => closeServer(server),
  }
}

function handle(call: Call, setup: Setup): Answer {
  const { host, pathname } = call
  if (/^(api\.)?ecr(-public|-fips)?\./.test(host) && pathname === '/') return ecr(call, setup)
  if (host === 'oauth2.googleapis.com' && pathname === '/token') return google(call, setup)
  return { status: 404, body: {} }
}

/** `GetAuthorizationToken` of ECR and ECR Public. */
function ecr(call: Call, { accounts, logins, now }: Setup): Answer {
  const isPublic = call.host.includes('ecr-public.')
  const wanted = isPublic
    ? 'SpencerFrontendService.GetAuthorizationToken'
    : 'AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken'
  const refuse = (type: string) => ({ status: 400, body: { __type: `com.amazon#${type}` } })
  if (call.headers['x-amz-target'] !== wanted) return refuse('UnknownOperationException')
  const service = isPublic ? 'ecr-public' : 'ecr'
  const request = { ...call, method: 'POST', path: '/' }
  const signed = checkSignature(request, accounts.aws, { service, now: Date.now() })
  if ('error' in signed) return refuse(signed.error)
  if (!call.host.includes(`.${signed.region}.`)) return refuse('InvalidSignatureException')
  const authorizationToken = Buffer.from(`AWS:${logins.ecr}`).toString('base64')
  const data = { authorizationToken, expiresAt: now() / 1000 + 43_200 }
  return { status: 200, body: { authorizationData: isPublic ? data : [data] } }
}

/** The JWT bearer grant of Google's OAuth 2 endpoint. */
function google({ body }: Call, { accounts, logins, now }: Setup): Answer {
  if (checkAssertion(new URLSearchParams(body), accounts.google, now()) === undefined)
    return { status: 400, body: { error: 'invalid_grant', error_description: body } }
  return { status: 200, body: { access_token: logins.google, expires_in: 3599 } }
}

function toReply(method: string, { status, body }: Answer): RegistryReply {
  const reply = method === 'POST' ? { status, body } : { status: 405, body: {} }
  const headers = { 'content-type': 'application/json' }
  return { status: reply.status, headers, body: Buffer.from(JSON.stringify(reply.body)) }
}
