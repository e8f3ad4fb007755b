import type { FetchPort, TrustingFetch } from '#shared/ports.ts'

/** A bundle has its own copy of this module, so what it is lent goes through the global object. */
const LENT = Symbol.for('countersign.fetch')
const globals = globalThis as { [LENT]?: FetchPort | undefined }

let usual: FetchPort | undefined

/** Trusts Node's authorities. The client is loaded on first use: a sealed review calls nobody. */
export const nodeFetch: FetchPort = (url, init) => (globals[LENT] ?? usual ?? first)(url, init)

const first: FetchPort = async (url, init) => (await loadNodeFetch())(url, init)

async function loadNodeFetch(): Promise<FetchPort> {
  const { createNodeFetch } = await import('./http/fetch.ts')
  usual ??= createNodeFetch()
  return usual
}

/** Node loads its HTTP, TLS and WebCrypto code with their first use. */
async function loadNetwork(): Promise<void> {
  await loadNodeFetch()
  process.getBuiltinModule('node:https')
  void crypto.subtle
}

/** A fetch with connections of its own, which trusts only the given PEM certificates. */
export const trustingFetch: TrustingFetch = async (ca) =>
  (await import('./http/fetch.ts')).fetchTrusting(ca)

/** How a Platform on Node calls out. */
export const nodeNetwork = { fetch: nodeFetch, trustingFetch, loadNetwork }

/** Puts a fetch in the place of every `nodeFetch` of this process, or takes it back. */
export function lendFetch(fetch: FetchPort | undefined): void {
  globals[LENT] = fetch
}
