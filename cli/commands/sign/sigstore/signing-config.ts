import {
  type Service,
  type ServiceConfiguration,
  ServiceSelector,
  SigningConfig,
} from '@sigstore/protobuf-specs'
import { badInput } from '#cli/common/errors.ts'

export interface RekorService {
  url: string
  version: number
}

export interface SigstoreServices {
  fulcio?: string | undefined
  oidc?: string | undefined
  logs: readonly RekorService[]
  timestampAuthorities: readonly string[]
}

const MEDIA_TYPE = 'application/vnd.dev.sigstore.signingconfig.v0.2+json'

/**
 * The services that a signing config prescribes now, by the rules of `SigningConfig` in
 * https://github.com/sigstore/protobuf-specs: valid today, of the highest API version, the newest of
 * each operator, as many as its selector asks for. Throws `CommandError`.
 *
 * @param logVersions the Rekor APIs that will do, best first; none to leave the logs out
 */
export function selectServices(
  { file, text }: { file: string; text: string },
  logVersions: readonly number[],
): SigstoreServices {
  const config = parse(text)
  if (config?.mediaType !== MEDIA_TYPE) {
    throw badInput(`${file} is not a Sigstore signing config of the type ${MEDIA_TYPE}`)
  }
  const select = (
    what: string,
    listed: readonly Service[],
    versions: readonly number[],
    { selector, count }: ServiceConfiguration = { selector: ServiceSelector.ANY, count: 0 },
  ) => {
    if (listed.length === 0 || versions.length === 0) return []
    const found = usable(listed, versions)
    const needed = new Map([
      [ServiceSelector.ANY, 1],
      [ServiceSelector.ALL, Math.max(1, found.length)],
      [ServiceSelector.EXACT, count],
    ]).get(selector)
    if (!needed) throw badInput(`${file} does not say how many of its ${what} to use`)
    if (found.length >= needed) return found.slice(0, needed)
    const api = `API version ${versions.join(' or ')}`
    throw badInput(`${file} has ${found.length} ${what} of ${api} today, expected ${needed}`)
  }
  const logs = select('logs', config.rekorTlogUrls, logVersions, config.rekorTlogConfig)
  const authorities = select('timestamp authorities', config.tsaUrls, [1], config.tsaConfig)
  return {
    fulcio: usable(config.caUrls, [1])[0]?.url,
    oidc: usable(config.oidcUrls, [1])[0]?.url,
    logs: logs.map(({ url, majorApiVersion }) => ({ url, version: majorApiVersion })),
    timestampAuthorities: authorities.map(({ url }) => url),
  }
}

function usable(listed: readonly Service[], versions: readonly number[]): Service[] {
  const now = Date.now()
  const startOf = ({ validFor }: Service) => validFor?.start?.getTime() ?? 0
  const valid = listed
    .filter((each) => startOf(each) <= now && now <= (each.validFor?.end?.getTime() ?? now))
    .sort((a, b) => startOf(b) - startOf(a))
  const version = versions.find((each) => valid.some((one) => one.majorApiVersion === each))
  const same = valid.filter(({ majorApiVersion }) => majorApiVersion === version)
  return same.filter((each) => each === same.find(({ operator }) => operator === each.operator))
}

function parse(text: string): SigningConfig | undefined {
  try {
    return SigningConfig.fromJSON(JSON.parse(text))
  } catch {
    return undefined
  }
}
