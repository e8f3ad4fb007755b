import type { RegistryReply } from '#cli/emulators/registry/routes.ts'
import { checkSignature, type SigningCaller } from '../sigv4-check.ts'
import { type AzureRequest, reply } from './reply.ts'

/** By the host of Entra ID: the audience that it expects, and the domains of its cloud. */
const CLOUDS: Record<string, { audience: string; domains: string[] }> = {
  'login.microsoftonline.com': {
    audience: 'api://AzureADTokenExchange',
    domains: ['azure.net', 'azurecr.io'],
  },
  'login.microsoftonline.us': {
    audience: 'api://AzureADTokenExchangeUSGov',
    domains: ['usgovcloudapi.net', 'azurecr.us'],
  },
  'login.chinacloudapi.cn': {
    audience: 'api://AzureADTokenExchangeChina',
    domains: ['azure.cn', 'azurecr.cn'],
  },
}

const REGISTRIES = 'https://containerregistry.azure.net'

export interface AzureAccount {
  tenant: string
  clientId: string
  clientSecret: string
}

/** Entra ID in every cloud, the exchange of a registry, and the STS whose tokens Entra ID trusts. */
export class FakeEntra {
  /** The tokens of other issuers that the application trusts, each with its audience. */
  readonly assertions = new Map<string, string>()
  readonly #accounts: { azure: AzureAccount; aws: SigningCaller }
  readonly #logins: { azure: string; acr: string }

  constructor(
    accounts: { azure: AzureAccount; aws: SigningCaller },
    logins: { azure: string; acr: string },
  ) {
    this.#accounts = accounts
    this.#logins = logins
  }

  /** Undefined for the hosts of other services. */
  answer(request: AzureRequest): RegistryReply | undefined {
    const { host, pathname } = request.url
    if (host in CLOUDS) return this.#directory(request)
    if (request.body.startsWith('Action=GetWebIdentityToken')) return this.#sts(request)
    return pathname === '/oauth2/exchange' ? this.#exchange(request) : undefined
  }

  /** The token that this host takes: one for the resource, from the host's own cloud. */
  tokenFor(host: string, resource: string): string {
    const [authority] = Object.entries(CLOUDS).find(([, { domains }]) =>
      domains.some((domain) => host.endsWith(`.${domain}`)),
    )!
    return this.#token(authority, resource)
  }

  /** A new token of a cluster or of STS, which the application trusts. */
  issueAssertion(audience = 'api://AzureADTokenExchange'): string {
    const token = `header.claims${this.assertions.size}.${crypto.randomUUID()}`
    this.assertions.set(token, audience)
    return token
  }

  #token(authority: string, resource: string): string {
    return `${this.#logins.azure}.${Buffer.from(`${authority} ${resource}`).toString('base64url')}`
  }

  /** The client credentials grant, and the discovery that the SDKs begin with. */
  #directory({ method, url, body }: AzureRequest): RegistryReply {
    const { tenant, clientId, clientSecret } = this.#accounts.azure
    const base = `${url.origin}/${tenant}`
    const discovery = `${base}/v2.0/.well-known/openid-configuration`
    if (url.pathname === '/common/discovery/instance') {
      return reply(200, { tenant_discovery_endpoint: discovery, metadata: [] })
    }
    if (url.href === discovery) {
      return reply(200, {
        issuer: `${base}/v2.0`,
        authorization_endpoint: `${base}/oauth2/v2.0/authorize`,
        token_endpoint: `${base}/oauth2/v2.0/token`,
      })
    }
    if (method !== 'POST' || url.pathname !== `/${tenant}/oauth2/v2.0/token`) {
      return reply(400, { error: 'invalid_request', error_codes: [90002] })
    }
    const form = new URLSearchParams(body)
    const isFederated =
      form.get('client_assertion_type') === 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer'
    const isProven = isFederated
      ? this.assertions.get(form.get('client_assertion') ?? '') === CLOUDS[url.host]!.audience
      : form.get('client_secret') === clientSecret
    const resource = /(\S+)\/\.default/.exec(form.get('scope') ?? '')?.[1]
    const isOurs =
      form.get('grant_type') === 'client_credentials' && form.get('client_id') === clientId
    if (!isOurs || !isProven || resource === undefined) {
      const error_codes = [isFederated ? 700213 : 7000215]
      return reply(401, { error: 'invalid_client', error_description: body, error_codes })
    }
    const access_token = this.#token(url.host, resource)
    return reply(200, { token_type: 'Bearer', access_token, expires_in: 3599 })
  }

  #exchange({ method, url: { host }, body }: AzureRequest): RegistryReply {
    const form = new URLSearchParams(body)
    const labels = host.split('.')
    const isRight =
      method === 'POST' &&
      form.get('grant_type') === 'access_token' &&
      form.get('service') === [labels[0], ...labels.slice(-2)].join('.') &&
      form.get('tenant') === this.#accounts.azure.tenant &&
      form.get('access_token') === this.tokenFor(host, REGISTRIES)
    return isRight
      ? reply(200, { refresh_token: this.#logins.acr })
      : reply(401, { errors: [{ code: 'UNAUTHORIZED', message: body }] })
  }

  #sts({ method, url, headers, body }: AzureRequest): RegistryReply {
    const xml = (status: number, text: string) => ({ status, headers: {}, body: Buffer.from(text) })
    const refuse = (code: string) =>
      xml(403, `<ErrorResponse><Error><Code>${code}</Code></Error></ErrorResponse>`)
    const request = { method, host: url.host, path: url.pathname, headers, body }
    const signed = checkSignature(request, this.#accounts.aws, { service: 'sts', now: Date.now() })
    if ('error' in signed) return refuse('SignatureDoesNotMatch')
    const form = new URLSearchParams(body)
    if (form.get('Version') !== '2011-06-15') return refuse('InvalidAction')
    // Entra ID trusts only tokens that are signed with RS256.
    const audience = form.get('SigningAlgorithm') === 'RS256' ? form.get('Audience.member.1') : ''
    const token = `<WebIdentityToken>${this.issueAssertion(audience ?? '')}</WebIdentityToken>`
    const result = `<GetWebIdentityTokenResult>${token}</GetWebIdentityTokenResult>`
    return xml(200, `<GetWebIdentityTokenResponse>${result}</GetWebIdentityTokenResponse>`)
  }
}
