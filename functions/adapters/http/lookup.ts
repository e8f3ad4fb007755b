import { isIP, type LookupFunction } from 'node:net'
import { resolveName } from './names.ts'

/** The `lookup` of every connection. None of them asks for one family of addresses. */
export const lookup: LookupFunction = (hostname, { all }, callback) => {
  resolveName(hostname).then(
    (addresses) => {
      const [first = ''] = addresses
      const found = addresses.map((address) => ({ address, family: isIP(address) }))
      callback(null, all ? found : first, isIP(first))
    },
    (error) => callback(error, []),
  )
}
