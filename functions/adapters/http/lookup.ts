import { isIP, type LookupFunction } from 'node:net'
import type { FetchInit } from '#shared/ports.ts'
import { resolveName } from './names.ts'
import { isPrivateAddress } from './private-address.ts'

/**
 * Returns the `lookup` of a connection, none of which asks for one family of addresses. It checks the
 * very addresses that are connected to, so a name server cannot give others to the check.
 */
export function createLookup(checkPrivate?: FetchInit['checkPrivate']): LookupFunction {
  const resolve = async (hostname: string) => {
    const addresses = await resolveName(hostname)
    if (checkPrivate && addresses.some(isPrivateAddress)) await checkPrivate()
    return addresses
  }
  return (hostname, { all }, callback) => {
    resolve(hostname).then(
      (addresses) => {
        const [first = ''] = addresses
        const found = addresses.map((address) => ({ address, family: isIP(address) }))
        callback(null, all ? found : first, isIP(first))
      },
      (error) => callback(error, []),
    )
  }
}
