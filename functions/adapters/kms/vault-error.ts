import type { KmsFailure } from './aws-error.ts'

/** A non-200 response from Vault. The body is not read, because errors may echo the request. */
export class VaultStatusError extends Error {
  readonly status: number

  constructor(status: number) {
    super(`HTTP ${status}`)
    this.status = status
  }
}

/** A 200 response whose body is not in Vault's format. */
export class VaultAnswerError extends Error {}

/** Statuses with a specific meaning in Vault. */
const STATUSES: Readonly<Record<number, string>> = {
  400: 'Vault rejected the request; the key may be deleted or its version no longer allowed',
  403: 'permission denied; the token may have expired, or its policy lacks read on the key (and update on verify)',
  404: 'no such key, or no transit engine is mounted there',
  412: 'Vault is behind in replication',
  429: 'Vault throttles',
  472: 'it is a standby for disaster recovery',
  473: 'it is a standby',
  503: 'Vault is sealed or in maintenance',
}

/** Transient statuses below 500. */
const TRANSIENT: ReadonlySet<number> = new Set([408, 412, 425, 429, 472, 473])

export function describeVaultError(thrown: unknown): KmsFailure {
  if (thrown instanceof VaultStatusError) return describeStatus(thrown.status)
  if (thrown instanceof VaultAnswerError) {
    return unavailable(`invalid response, ${thrown.message}`, false)
  }
  const { name, cause } = Object(thrown) as { name?: unknown; cause?: unknown }
  if (name === 'TimeoutError' || name === 'AbortError') {
    return unavailable('no response in time', false)
  }
  const { code } = Object(cause) as { code?: unknown }
  const known = typeof code === 'string' && /^[A-Z][A-Z0-9_]{1,60}$/.test(code)
  return unavailable(`the connection failed${known ? ` (${code})` : ''}`, true)
}

function describeStatus(status: number): KmsFailure {
  const said = `HTTP ${status}`
  const known = STATUSES[status]
  const reason = known === undefined ? said : `${known} (${said})`
  if (status >= 200 && status < 300) return unavailable(`invalid response (${said})`, false)
  if (status < 400) {
    const advice = 'is not followed; give the address of the active node or of a load balancer'
    return unavailable(`a redirect (${said}) ${advice}`, false)
  }
  if (status >= 500 || TRANSIENT.has(status)) return unavailable(reason, true)
  return { code: 'KMS_REFUSED', reason, retry: false }
}

function unavailable(reason: string, retry: boolean): KmsFailure {
  return { code: 'KMS_UNAVAILABLE', reason, retry }
}
