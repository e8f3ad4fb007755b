import { utf8Length } from '../../../../cel/code-points.ts'
import { tryParseJson } from '../../../../json/try-parse.ts'
import { MIB } from '../../../../limits/units.ts'
import type { KindCheck, ObjectField } from './field.ts'
import { configKeyErrors } from './values.ts'

const FROZEN = 'field is immutable when `immutable` is set'

export const checkConfigMap: KindCheck = (map, old) => {
  checkFrozen(map, old)
  const binary = map.at('binaryData')
  let bytes = 0
  for (const [key, value] of map.at('data').entries) {
    value.satisfies(configKeyErrors, key)
    if (binary.has(key)) value.invalid('duplicate of key present in binaryData', key)
    bytes += utf8Length(value.text)
  }
  if (bytes + checkBinary(binary) > MIB) map.movedTo('[]').tooLong(MIB)
}

export const checkSecret: KindCheck = (secret, old) => {
  if (old.isSet) secret.at('type').immutable(old.at('type'))
  checkFrozen(secret, old)
  const data = secret.at('data')
  if (checkBinary(data) > MIB) data.tooLong(MIB)
  SECRET_TYPES.get(secret.at('type').text)?.(data, secret)
}

const SECRET_TYPES = new Map<string, (data: ObjectField, secret: ObjectField) => unknown>([
  [
    'kubernetes.io/basic-auth',
    (data) =>
      data.has('username') || data.has('password') || requireKeys(data, 'username', 'password'),
  ],
  ['kubernetes.io/dockercfg', (data) => checkDockerConfig(data.key('.dockercfg'))],
  ['kubernetes.io/dockerconfigjson', (data) => checkDockerConfig(data.key('.dockerconfigjson'))],
  [
    'kubernetes.io/service-account-token',
    (_, secret) =>
      secret.at('metadata').at('annotations').key('kubernetes.io/service-account.name').require(),
  ],
  ['kubernetes.io/ssh-auth', (data) => data.key('ssh-privatekey').require()],
  ['kubernetes.io/tls', (data) => requireKeys(data, 'tls.crt', 'tls.key')],
])

function requireKeys(data: ObjectField, ...keys: string[]): void {
  const present = data.keys
  for (const key of keys) if (!present.includes(key)) data.key(key).missing()
}

function checkFrozen(object: ObjectField, old: ObjectField): void {
  if (!old.at('immutable').isFilled) return
  for (const name of ['immutable', 'data', 'binaryData']) {
    if (!object.at(name).equals(old.at(name))) object.at(name).forbidden(FROZEN)
  }
}

/** Returns the size of the values in bytes. */
function checkBinary(data: ObjectField): number {
  let bytes = 0
  for (const [key, value] of data.entries) {
    value.satisfies(configKeyErrors, key)
    bytes += decoded(value).length
  }
  return bytes
}

/** One character for each byte. Decoding the object has made sure of the base64. */
function decoded(value: ObjectField): string {
  return atob(value.text)
}

function checkDockerConfig(config: ObjectField): void {
  if (!config.isSet) config.missing()
  else if (!isJsonMap(decoded(config)))
    config.invalid('not a JSON object', '<secret contents redacted>')
}

function isJsonMap(text: string): boolean {
  const value = tryParseJson(text)
  return typeof value === 'object' && !Array.isArray(value)
}

export function secretWarnings(secret: ObjectField): string[] {
  if (secret.at('type').text !== 'kubernetes.io/tls') return []
  const isPem = (key: string) => decoded(secret.at('data').key(key)).includes('-----BEGIN ')
  if (isPem('tls.crt') && isPem('tls.key')) return []
  return [`tls: failed to find any PEM data in ${isPem('tls.crt') ? 'key' : 'certificate'} input`]
}
