import { Cache } from '../cache.ts'
import { MAX_KEPT_TOKENS, MAX_REGISTRY_TOKEN_TTL_MS } from '../limits/registry.ts'
import type { RegistryCredential } from '../ports.ts'
import { type Demand, isSameDemand } from './challenge.ts'

/** What a registry has done for some repository. */
type Observation = 'login' | 'no-login' | 'other-login' | 'referrers-api' | 'no-referrers-api'

/** A private registry of ECR asks for the same login for every repository, so it need not be asked. */
const ECR_HOST = /^\d{12}\.dkr[.-]ecr(?:-fips)?\.[a-z0-9-]+\.(?:amazonaws\.com(?:\.cn)?|on\.aws)$/
const ECR_DEMAND: Demand = { challenges: [{ scheme: 'basic', params: new Map() }], scopes: [] }

/**
 * How registries have answered this instance. It only decides what is asked early, and never what
 * an answer means. Nothing is expected of a registry that treats its repositories differently.
 */
export class KnownRegistries {
  readonly #now: () => number
  readonly #observed = new Cache<true>()
  /** The key includes the credential, so that it is sent early only where it was needed before. */
  readonly #demands = new Cache<Demand>(MAX_KEPT_TOKENS)

  constructor(now: () => number) {
    this.#now = now
  }

  note(host: string, observation: Observation): void {
    this.#observed.set(`${observation} ${host}`, true, this.#getExpiry())
  }

  noteDemand(host: string, credential: RegistryCredential | undefined, demand: Demand): void {
    const before = this.getDemand(host, credential) ?? demand
    // A further scope is another name of that one repository.
    if (demand.scopes.length > 0 || !isSameDemand(before, demand)) this.note(host, 'other-login')
    this.note(host, 'login')
    this.#demands.set(JSON.stringify([host, credential]), demand, this.#getExpiry())
  }

  /** The login that the registry will probably ask for. */
  getDemand(host: string, credential: RegistryCredential | undefined): Demand | undefined {
    if (this.#has(host, 'no-login') || this.#has(host, 'other-login')) return undefined
    const noted = this.#demands.get(JSON.stringify([host, credential]), this.#now())
    return noted ?? (credential?.kind === 'basic' && ECR_HOST.test(host) ? ECR_DEMAND : undefined)
  }

  forgetDemand(host: string, credential: RegistryCredential | undefined): void {
    this.#demands.delete(JSON.stringify([host, credential]))
  }

  /** If false, no token for the registry is cached, and no login is expected. */
  hasLogin(host: string): boolean {
    return this.#has(host, 'login') || ECR_HOST.test(host)
  }

  needsNoLogin(host: string): boolean {
    return this.#has(host, 'no-login') && !this.hasLogin(host)
  }

  lacksReferrersApi(host: string): boolean {
    return this.#has(host, 'no-referrers-api') && !this.#has(host, 'referrers-api')
  }

  #has(host: string, observation: Observation): boolean {
    return this.#observed.get(`${observation} ${host}`, this.#now()) === true
  }

  #getExpiry(): number {
    return this.#now() + MAX_REGISTRY_TOKEN_TTL_MS
  }
}
