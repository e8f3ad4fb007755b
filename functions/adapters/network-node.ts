import type { FetchPort, TrustingFetch } from '#shared/ports.ts'

/** The `fetch` override is on `globalThis`, because each bundle has its own copy of this module. */
const LENT = Symbol.for('countersign.fetch')
const globals = globalThis as { [LENT]?: FetchPort | undefined }

let usual: FetchPort | undefined

/** Trusts Node's CAs. The client is loaded on first use, since a sealed review makes no calls. */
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

export const nodeNetwork = { fetch: nodeFetch, trustingFetch, loadNetwork }

/** Overrides every `nodeFetch` in this process, or removes the override. */
export function overrideFetch(fetch: FetchPort | undefined): void {
  globals[LENT] = fetch
}
