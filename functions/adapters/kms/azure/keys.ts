import { fromBase64Url, toBase64Url } from '#shared/bytes.ts'
import type { AzureLogin } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type { AzureKey, CloudKeyPort } from '#shared/ports.ts'
import { ecdsaSignatureToDer, ecdsaSignatureToRaw } from '#shared/signature/der.ts'
import { nameCloudKey } from '#shared/signature/keys/kms-reference.ts'
import { getFetch } from '../../ports.ts'
import { importAzureKey, nameAlgorithm, SCALAR_BYTES } from './formats.ts'
import { type AzurePlatform, createAzureTokens } from './login.ts'
import { callAzure, InvalidResponse } from './request.ts'

/** Pages of one key's versions. With 25 on each, Azure advises against having more. */
export const MAX_AZURE_PAGES = 20

/** What Key Vault says about one version. Times are epoch milliseconds. */
interface Version {
  version: string
  isEnabled: boolean
  createdAt: number | undefined
  notBefore: number | undefined
  expiresAt: number | undefined
}

/** Keys in Azure Key Vault and Managed HSM. */
export function createAzureKeys(
  login: AzureLogin | undefined,
  platform: AzurePlatform,
): CloudKeyPort<AzureKey> {
  const { now = Date.now, azureTokens: tokens = createAzureTokens(login, platform) } = platform
  const client = { fetch: getFetch(platform), tokens }
  return {
    async getPublicKey(key, signal) {
      const { jwk, found } = await callAzure(client, { key, action: 'get', signal }, (answer) => {
        const jwk = getOwn(answer, 'key')
        if (!isJsonObject(jwk)) throw new InvalidResponse('it has no key')
        return { jwk, found: readVersion(getOwn(jwk, 'kid'), getOwn(answer, 'attributes'), key) }
      })
      const { version, expiresAt } = found
      const name = nameCloudKey({ ...key, version })
      // Key Vault returns such a version with status 200.
      const problem = findProblem(found, now())
      if (problem !== undefined) throw new AdmissionError('KMS_REFUSED', `${name}: ${problem}`)
      const imported = await importAzureKey(jwk, name)
      return { version, ...imported, ...(expiresAt !== undefined && { expiresAt }) }
    },

    // Pages are in no order of age, so the newest versions are known only after the last one.
    async listVersions({ version: _, ...key }, _limit, signal) {
      const versions: Version[] = []
      let search: string | undefined
      for (let pages = 0; pages < MAX_AZURE_PAGES; pages++) {
        const call = { key, action: 'list', search, signal } as const
        const page = await callAzure(client, call, (answer) => readPage(answer, key))
        versions.push(...page.versions)
        search = page.next
        if (search !== undefined) continue
        const usable = versions
          .filter((each) => findProblem(each, now()) === undefined)
          .sort((a, b) => (b.createdAt ?? 0) - (a.createdAt ?? 0))
        return [...new Set(usable.map(({ version }) => version))]
      }
      const message = `${nameCloudKey(key)}: it has more than ${MAX_AZURE_PAGES} pages of versions; use a new key`
      throw new AdmissionError('KMS_REFUSED', message)
    },

    sign(key, { algorithm, digest }, signal) {
      const body = { alg: nameAlgorithm(algorithm), value: toBase64Url(digest) }
      return callAzure(client, { key, action: 'sign', body, signal }, (answer) => {
        const value = getOwn(answer, 'value')
        const signature = typeof value === 'string' ? fromBase64Url(value) : undefined
        if (signature === undefined) throw new InvalidResponse('it has no signature')
        if (algorithm.scheme !== 'ECDSA') return signature
        // Azure returns r and s side by side, and cosign stores DER.
        const der = ecdsaSignatureToDer(signature, SCALAR_BYTES[algorithm.hash])
        if (der !== undefined) return der
        throw new InvalidResponse('its signature has the wrong length')
      })
    },

    async verify(key, { algorithm, digest, signature }, signal) {
      const raw =
        algorithm.scheme === 'ECDSA'
          ? ecdsaSignatureToRaw(signature, SCALAR_BYTES[algorithm.hash])
          : signature
      if (raw === undefined) return false
      const alg = nameAlgorithm(algorithm)
      const body = { alg, digest: toBase64Url(digest), value: toBase64Url(raw) }
      return callAzure(client, { key, action: 'verify', body, signal }, (answer) => {
        const value = getOwn(answer, 'value')
        if (typeof value === 'boolean') return value
        throw new InvalidResponse('it does not say whether the signature is valid')
      })
    },
  }
}

function findProblem({ isEnabled, notBefore, expiresAt }: Version, now: number) {
  const format = (time: number) => new Date(time).toISOString()
  if (!isEnabled) return 'the key is disabled'
  if (expiresAt !== undefined && expiresAt <= now) return `the key expired at ${format(expiresAt)}`
  if (notBefore !== undefined && now < notBefore) {
    return `the key is not valid before ${format(notBefore)}`
  }
  return undefined
}

function readPage(answer: JsonObject, key: AzureKey) {
  const items = getOwn(answer, 'value')
  if (!Array.isArray(items) || !items.every(isJsonObject)) {
    throw new InvalidResponse('it lists no versions')
  }
  const versions = items.map((item) =>
    readVersion(getOwn(item, 'kid'), getOwn(item, 'attributes'), key),
  )
  const link = getOwn(answer, 'nextLink') || undefined
  if (link === undefined) return { versions, next: undefined }
  const url = typeof link === 'string' && URL.canParse(link) ? new URL(link) : undefined
  if (url?.origin !== key.origin) throw new InvalidResponse('its next page is on another host')
  // Only the query is taken from the link, so the next call is about the same key.
  return { versions, next: url.search }
}

function readVersion(
  kid: JsonValue | undefined,
  attributes: JsonValue | undefined,
  key: AzureKey,
): Version {
  // The host is not compared, because the replica of an HSM may give the primary's.
  const id = /^https:\/\/[^/]+\/keys\/([^/]+)\/([a-z0-9]{1,64})$/
  const [, name, version] = id.exec(typeof kid === 'string' ? kid.toLowerCase() : '') ?? []
  if (name !== key.name.toLowerCase() || !version || version !== (key.version ?? version)) {
    throw new InvalidResponse('it is about another key or version')
  }
  const isEnabled = fieldAt(attributes, 'enabled')
  if (!isJsonObject(attributes) || typeof isEnabled !== 'boolean') {
    throw new InvalidResponse('it does not say whether the key is enabled')
  }
  const time = (field: string) => {
    const seconds = getOwn(attributes, field) ?? undefined
    if (seconds === undefined) return undefined
    const ms = typeof seconds === 'number' ? new Date(seconds * 1000).getTime() : Number.NaN
    if (Number.isNaN(ms)) throw new InvalidResponse(`its ${field} is not a time`)
    return ms
  }
  const [createdAt, notBefore, expiresAt] = ['created', 'nbf', 'exp'].map(time)
  return { version, isEnabled, createdAt, notBefore, expiresAt }
}
