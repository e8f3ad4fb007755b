import { findEcrApi, isHostOf } from '#functions/adapters/registry-credentials/hosts.ts'
import { isPublicHostName } from '#shared/http/address.ts'
import { plainHost } from '#shared/image/spelling.ts'

/** The characters with which a glob can match more than one text. */
const WILDCARD = /[*?[{]/
const HOST = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:\d{1,5})?$/

/** The registry that a glob names. It is undefined if the glob can match several. */
export function findRegistry(glob: string): string | undefined {
  const [first = '', ...rest] = glob.split('/')
  if (WILDCARD.test(rest.length === 0 ? first.replace(/:.*/, '') : first)) return undefined
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === 'localhost')
  if (!isHost) return 'docker.io'
  return HOST.test(first) ? plainHost(first) : undefined
}

/** The distinct registries that these globs name. */
export function listRegistries(globs: readonly string[] = []): string[] {
  return [...new Set(globs.flatMap((glob) => findRegistry(glob) ?? []))]
}

/** Whether a registry has to be listed in `registries.allow`. */
export function isPrivateHost(host: string): boolean {
  return !isPublicHostName(host.replace(/:\d+$/, ''))
}

/** The provider that logs in to a registry. ECR Public needs no login. */
export function findProvider(host: string) {
  if (findEcrApi(host)?.service === 'ecr-public') return undefined
  return (['amazon', 'google', 'azure', 'github'] as const).find((each) => isHostOf(each, host))
}
