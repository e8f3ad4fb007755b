import { dns1035Label } from '../../../../cel/library/named-formats.ts'
import { urlParts } from '../../../../cel/library/url.ts'
import type { ObjectField } from './field.ts'
import { dnsSubdomainErrors } from './names.ts'

export const REVIEW_VERSIONS = ['v1', 'v1beta1']
const FORMAT = 'desired format: https://host[/path]'

/** `caBundle` is not among the checks: the API server stores any, and then fails on every call. */
export function checkClientConfig(config: ObjectField): void {
  const url = config.at('url')
  const service = config.at('service')
  if (url.isSet === service.isSet) config.missing('exactly one of url or service is required')
  else if (url.isSet) checkUrl(url)
  else checkService(service)
}

/** The detail of a URL that cannot be parsed. The parser's `error` quotes the URL. */
export function describeUnparsedUrl(error?: string): string {
  return `url must be a valid URL${error === undefined ? '' : `: ${error}`}; ${FORMAT}`
}

export function checkUrl(url: ObjectField): void {
  const parts = urlParts(url.text)
  if (typeof parts === 'string') {
    url.missing(describeUnparsedUrl(parts))
    return
  }
  const { scheme, host, userinfo, fragment, query } = parts
  if (scheme !== 'https') url.invalid(`'https' is the only allowed URL scheme; ${FORMAT}`, scheme)
  if (host === '') url.invalid(`host must be specified; ${FORMAT}`, host)
  if (userinfo !== undefined) url.invalid('user information is not permitted in the URL', userinfo)
  if (fragment !== '') url.invalid('fragments are not permitted in the URL', fragment)
  if (query !== '') url.invalid('query parameters are not permitted in the URL', query)
}

function checkService(service: ObjectField): void {
  // The API server mixes these two up in its message.
  service.at('namespace', 'name').require()
  service.at('name', 'namespace').require()
  checkServicePort(service.at('port'))
  service.at('path').satisfies(servicePathErrors)
}

export function checkServicePort(port: ObjectField): void {
  if (port.isSet && (port.number < 1 || port.number > 65_535)) {
    port.invalid('port is not valid: must be between 1 and 65535, inclusive')
  }
}

function servicePathErrors(path: string): string[] {
  if (path === '' || path === '/') return []
  // The API server drops the first character even if it is no slash.
  const segments = path.slice(1).replace(/\/$/, '').split('/')
  const errors = segments.flatMap((segment, index) =>
    segment === ''
      ? [`segment[${index}] may not be empty`]
      : dnsSubdomainErrors(segment).map((message) => `segment[${index}]: ${message}`),
  )
  return path.startsWith('/') ? errors : ["must start with a '/'", ...errors]
}

export function checkReviewVersions(versions: ObjectField): void {
  const seen = new Set<string>()
  for (const version of versions.items) {
    if (seen.has(version.text)) version.invalid('duplicate version')
    else version.satisfies(dns1035Label)
    seen.add(version.text)
  }
  if (!REVIEW_VERSIONS.some((version) => seen.has(version))) {
    versions.invalid(`must include at least one of ${REVIEW_VERSIONS.join(', ')}`)
  }
}
