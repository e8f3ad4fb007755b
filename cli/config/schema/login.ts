import { LOGIN_NAMES } from '#functions/deployment/logins.ts'
import { isRecord } from '#shared/json.ts'
import { API_SERVER, file, type Issue } from './values.ts'

/** The keys with which one login reaches its cluster in another way than the others. */
export const OWN_ADDRESS = {
  server: API_SERVER.exactOptional().describe("Overrides the cluster's server for this login."),
  caFile: file('prod-ca.pem')
    .exactOptional()
    .describe(
      "Overrides the cluster's caFile for this login. With a server on another host or port, it defaults to the public CAs.",
    ),
}

/** Checks that each login of a cluster has an address. */
export function checkAddresses(cluster: Record<string, unknown>): Issue[] {
  if (cluster.server !== undefined) return []
  const lacking = LOGIN_NAMES.filter((name) => {
    const login = cluster[name]
    return isRecord(login) && login.server === undefined
  })
  return [...lacking, ...(cluster.caFile === undefined ? [] : ['caFile'])].map((key) => ({
    path: [key],
    message: "needs the URL of the API server: set server beside the cluster's name",
  }))
}
