// Node's `dns.lookup` runs two lookups at a time for the whole process, so two names whose name
// server hangs hold up all others. Its `Resolver` has no such limit, but knows neither the hosts
// file nor search domains. This file adds those, as hosts(5) and resolv.conf(5) describe them.
import { ADDRCONFIG } from 'node:dns'
import { lookup, Resolver } from 'node:dns/promises'
import { readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'

/** Returns the addresses of a host name, at least one, or throws as `dns.lookup` does. */
export type ResolveName = (hostname: string) => Promise<string[]>

export interface NameSources {
  hostsFile: string
  resolvConfFile: string
  createResolver(): Resolver
  askSystem: ResolveName
}

/** How often each name server is asked, as in the C library. */
const TRIES = 2

/** No zone has these names, so SERVFAIL for one is no sign of a name server that hangs. */
const LINK_LOCAL_NAME = /^[^.]+$|\.local$/

const askSystem: ResolveName = async (hostname) => {
  const found = await lookup(hostname, { all: true, hints: ADDRCONFIG })
  return found.map(({ address }) => address)
}

/** On macOS and Windows, only the system knows which name server has the names of a VPN. */
export const resolveName: ResolveName = shareLookups(
  process.platform === 'linux'
    ? createNameResolver({
        hostsFile: '/etc/hosts',
        resolvConfFile: '/etc/resolv.conf',
        createResolver: () => new Resolver({ tries: TRIES }),
        askSystem,
      })
    : askSystem,
)

/** Lets the connections to one host share the lookup that is under way. */
export function shareLookups(resolve: ResolveName): ResolveName {
  const open = new Map<string, Promise<string[]>>()
  return (hostname) => {
    const answer = open.get(hostname) ?? resolve(hostname).finally(() => open.delete(hostname))
    open.set(hostname, answer)
    return answer
  }
}

/** Resolves a name from the hosts file, or else from the name servers, without waiting for other names. */
export function createNameResolver(sources: NameSources): ResolveName {
  return async (hostname) => {
    const listed = findInHostsFile(hostname, sources.hostsFile)
    if (listed.length > 0) return listed
    // A resolver counts timeouts against its name servers, so each name has its own.
    const resolver = sources.createResolver()
    const queries = listQueries()
    let mayHang = false
    const noteFailure = ({ code }: NodeJS.ErrnoException): string[] => {
      // A name server that waits in vain for another one answers with SERVFAIL.
      mayHang ||= code === 'ETIMEOUT' || (code === 'ESERVFAIL' && !LINK_LOCAL_NAME.test(hostname))
      return []
    }
    for (const name of listFullNames(hostname, sources.resolvConfFile)) {
      const answers = queries.map((query) => resolver[query](name).catch(noteFailure))
      const addresses = (await Promise.all(answers)).flat()
      if (addresses.length > 0) return addresses
    }
    // The system has further sources, such as multicast DNS. No name that was found above waits for it.
    if (!mayHang) return sources.askSystem(hostname)
    throw Object.assign(new Error(`no name server answered for ${hostname}`), { code: 'EAI_AGAIN' })
  }
}

function findInHostsFile(hostname: string, file: string): string[] {
  const wanted = hostname.toLowerCase().replace(/\.$/, '')
  return readLines(file, wanted).flatMap(([address = '', ...names]) =>
    isIP(address) !== 0 && names.includes(wanted) ? [address] : [],
  )
}

/** The name as it is written and in each search domain, in the order in which they are asked for. */
function listFullNames(hostname: string, file: string): string[] {
  if (hostname.endsWith('.')) return [hostname]
  const lines = readLines(file)
  const [, ...domains] = lines.findLast(([key]) => key === 'search' || key === 'domain') ?? []
  const options = lines.filter(([key]) => key === 'options').flat()
  const [, ndots = 1] = options.findLast((each) => each.startsWith('ndots:'))?.split(':') ?? []
  const searched = domains.filter((each) => each !== '.').map((each) => `${hostname}.${each}`)
  const dots = hostname.split('.').length - 1
  return dots >= Number(ndots) ? [hostname, ...searched] : [...searched, hostname]
}

/** The words of each line that has the text, in lower case. A file that cannot be read has no lines. */
function readLines(file: string, text = ''): string[][] {
  try {
    const lines = readFileSync(file, 'utf8').toLowerCase().split('\n')
    return lines
      .filter((line) => line.includes(text))
      .map((line) => line.replace(/[#;].*/, '').match(/\S+/g) ?? [])
  } catch {
    return []
  }
}

/**
 * Leaves out IPv6 where this machine cannot use it. Node would give up a slow connection over IPv4
 * for it, and some name servers never answer that question.
 */
function listQueries(): ('resolve4' | 'resolve6')[] {
  return mayHaveIpv6() ? ['resolve4', 'resolve6'] : ['resolve4']
}

function mayHaveIpv6(): boolean {
  try {
    return Object.values(networkInterfaces())
      .flatMap((addresses) => addresses ?? [])
      .some(({ family, internal, scopeid }) => family === 'IPv6' && !internal && !scopeid)
  } catch {
    // A sandbox can forbid the listing of interfaces.
    return true
  }
}
