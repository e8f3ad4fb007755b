// Google's credential files: https://google.aip.dev/auth/4110 and https://google.aip.dev/auth/4117

import { AdmissionError } from '#shared/errors.ts'
import { tryParseObject } from '#shared/json/try-parse.ts'
import { isRecord } from '#shared/json.ts'

/** What can be exchanged for an access token. */
export type GoogleCredentials = (
  | ServiceAccountKey
  | ExternalAccount
  | Impersonation
  | { kind: 'user'; clientId: string; clientSecret: string; refreshToken: string }
  | { kind: 'metadata'; host: string }
  | { kind: 'token'; token: string }
) & {
  /** The project whose quota the calls use, if not the key's own. */
  quotaProject?: string
}

export interface ServiceAccountKey {
  kind: 'key'
  email: string
  keyId: string
  /** PKCS#8, PEM. */
  privateKey: string
  /** The variable or file that holds the key, for messages. */
  source: string
}

/** Workload identity federation. */
export interface ExternalAccount {
  kind: 'external'
  tokenUrl: string
  audience: string
  subjectTokenType: string
  /** The AWS role, or a file with a token. With `field`, the file is a JSON object. */
  subject: 'aws' | { file: string; field?: string }
}

export interface Impersonation {
  kind: 'impersonation'
  url: string
  delegates: readonly string[]
  caller: GoogleCredentials
}

type Fields = Record<string, unknown>

/**
 * What may follow a service's name in its host: a region, or the name of a Private Service Connect
 * endpoint. Not every host below googleapis.com will do, since anyone can have a bucket there.
 */
const DOMAIN = '(?:\\.[a-z0-9-]+\\.rep|-[a-z0-9]+\\.p)?\\.googleapis\\.com'
const TOKEN_URL = new RegExp(`^https://sts${DOMAIN}/v1/token$`)
const IMPERSONATION_URL = new RegExp(
  `^https://iamcredentials${DOMAIN}/v1/projects/-/serviceAccounts/[\\w.@-]+:generateAccessToken$`,
)

/**
 * Parses a credential file. Throws `CONFIG_INVALID`, without quoting any of it.
 *
 * @param source the variable or file that the text is from, for messages
 */
export function parseCredentials(text: string, source: string): GoogleCredentials {
  const fields = parseFields(text)
  const credentials =
    fields.type === 'impersonated_service_account'
      ? readImpersonation(fields, readDirect(toFields(fields.source_credentials), source), source)
      : readDirect(fields, source)
  const { quota_project_id: quotaProject } = fields
  if (quotaProject === undefined) return credentials
  if (typeof quotaProject === 'string' && /^[a-z0-9.:-]+$/.test(quotaProject))
    return { ...credentials, quotaProject }
  throw invalid(source, 'has a quota_project_id that is not the ID of a project')
}

/** The members of a JSON object, or none for any other text. */
export function parseFields(text: string): Fields {
  return tryParseObject(text) ?? {}
}

export function invalid(source: string, problem: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', `${source} ${problem}`)
}

function readDirect(fields: Fields, source: string): GoogleCredentials {
  if ((fields.universe_domain ?? 'googleapis.com') !== 'googleapis.com')
    throw invalid(source, 'is for another universe than googleapis.com')
  const read = (name: string) => readText(fields, name, source)
  switch (fields.type) {
    // The `token_uri` of these two is ignored, so that their secrets go only to Google.
    case 'service_account':
      return {
        kind: 'key',
        email: read('client_email'),
        keyId: read('private_key_id'),
        privateKey: read('private_key'),
        source,
      }
    case 'authorized_user':
      return {
        kind: 'user',
        clientId: read('client_id'),
        clientSecret: read('client_secret'),
        refreshToken: read('refresh_token'),
      }
    case 'external_account': {
      const account: ExternalAccount = {
        kind: 'external',
        subject: readSubject(toFields(fields.credential_source), source),
        tokenUrl: readUrl(fields, 'token_url', TOKEN_URL, source),
        audience: read('audience'),
        subjectTokenType: read('subject_token_type'),
      }
      const impersonates = fields.service_account_impersonation_url !== undefined
      return impersonates ? readImpersonation(fields, account, source) : account
    }
    default:
      throw invalid(
        source,
        'is not a Google credential file of type service_account, external_account, authorized_user or impersonated_service_account',
      )
  }
}

function readSubject(fields: Fields, source: string): ExternalAccount['subject'] {
  // The file's URLs of AWS are ignored: the AWS SDK finds the role's credentials.
  if (fields.environment_id === 'aws1') return 'aws'
  const { file } = fields
  if (typeof file !== 'string') {
    throw invalid(
      source,
      'has a credential_source that is neither a file nor AWS; URLs are not called and programs are not run. Write the token to a file, or set CLOUDSDK_AUTH_ACCESS_TOKEN',
    )
  }
  const format = toFields(fields.format)
  if (format.type !== 'json') return { file }
  return { file, field: readText(format, 'subject_token_field_name', source) }
}

function readImpersonation(
  fields: Fields,
  caller: GoogleCredentials,
  source: string,
): Impersonation {
  const url = readUrl(fields, 'service_account_impersonation_url', IMPERSONATION_URL, source)
  const listed: unknown[] = Array.isArray(fields.delegates) ? fields.delegates : []
  return { kind: 'impersonation', url, delegates: listed.map(String), caller }
}

function readUrl(fields: Fields, name: string, pattern: RegExp, source: string): string {
  const url = readText(fields, name, source)
  if (pattern.test(url)) return url
  throw invalid(source, `has a ${name} that is not Google's; no token is sent there`)
}

function readText(fields: Fields, name: string, source: string): string {
  const value = fields[name]
  if (typeof value === 'string' && value !== '') return value
  throw invalid(source, `has no ${name}`)
}

function toFields(value: unknown): Fields {
  return isRecord(value) ? value : {}
}
