import { readdir, readFile } from 'node:fs/promises'
import path from 'node:path'
import { convertV4MiniflareOptions, Log, LogLevel, Miniflare } from 'miniflare'

/** A Worker in workerd behind a real socket. */
export interface LocalWorker {
  url: string
  /** Lines it has logged. */
  lines: readonly string[]
  /** Stores an object in a bucket that is bound to it. */
  put(bucket: string, key: string, content: string): Promise<void>
  /** Fires its cron trigger as of this time, and says whether the handler succeeded. */
  schedule(time: number): Promise<boolean>
  close(): Promise<void>
}

export interface WorkerOptions {
  /** What Cloudflare says of every connection. */
  cf?: Record<string, unknown> | false
  /** Buckets of R2, by the names of their bindings. */
  r2Buckets?: string[]
  /** `host:port` of a plain HTTP server that gets every request the Worker makes. */
  outside?: string
  /** A CA that it takes for a public one. It then reaches only this machine. */
  ca?: string
  /** The entries of other Workers, by the names of their service bindings. They get the same variables. */
  services?: Record<string, string>
}

/** The same as in the templates in infra/cloudflare. */
export const COMPATIBILITY = {
  compatibilityDate: '2026-12-25',
  compatibilityFlags: ['no_nodejs_compat', 'no_nodejs_compat_v2'],
}

/** Runs a built Worker, every module of its folder, with these bindings. */
export async function startWorker(
  entry: string,
  bindings: Record<string, string | Record<string, string>> = {},
  { cf = false, r2Buckets = [], outside, ca, services = {} }: WorkerOptions = {},
): Promise<LocalWorker> {
  const relay = createRelay(outside, ca)
  const outbound = relay && { outboundService: relay.name }
  const lines: string[] = []
  const options = convertV4MiniflareOptions({
    workers: [
      {
        ...(await readWorker(entry)),
        bindings,
        r2Buckets,
        serviceBindings: Object.fromEntries(Object.keys(services).map((name) => [name, name])),
        ...outbound,
      },
      ...(await Promise.all(
        Object.entries(services).map(async ([name, other]) => ({
          name,
          ...(await readWorker(other)),
          bindings,
          ...outbound,
        })),
      )),
      ...(relay ? [relay] : []),
    ],
    host: '127.0.0.1',
    port: 0,
    cf,
    log: new Log(LogLevel.NONE),
    unsafeTriggerHandlers: true,
    handleStructuredLogs: ({ message }) => lines.push(...message.split('\n')),
  })
  const miniflare = new Miniflare(options)
  const url = await miniflare.ready
  return {
    url: url.origin,
    lines,
    put: async (bucket, key, content) => {
      // Miniflare's types of it need those of Cloudflare, which nothing else here does.
      const bound = (await miniflare.getR2Bucket(bucket)) as unknown as {
        put(key: string, content: string): Promise<unknown>
      }
      await bound.put(key, content)
    },
    schedule: async (time) =>
      (await fetch(`${url.origin}/cdn-cgi/local/scheduled?time=${time}`)).ok,
    close: () => miniflare.dispose(),
  }
}

/** Miniflare sends a Worker's requests to a server or a network only through another Worker's binding. */
function createRelay(outside: string | undefined, ca: string | undefined) {
  const TARGET =
    ca === undefined
      ? outside !== undefined && { external: { address: outside, http: {} } }
      : { network: { allow: ['local'], tlsOptions: { trustedCertificates: [ca] } } }
  if (TARGET === false) return undefined
  return {
    name: 'relay',
    modules: true as const,
    script: 'export default { fetch: (request, { TARGET }) => TARGET.fetch(request) }',
    ...COMPATIBILITY,
    serviceBindings: { TARGET },
  }
}

async function readWorker(entry: string) {
  const folder = path.dirname(entry)
  const names = (await readdir(folder)).filter((name) => name.endsWith('.mjs'))
  // The first module is the one that is started.
  names.sort((a, b) => Number(b === path.basename(entry)) - Number(a === path.basename(entry)))
  const modules = await Promise.all(
    names.map(async (name) => ({
      type: 'ESModule' as const,
      path: path.join(folder, name),
      contents: await readFile(path.join(folder, name), 'utf8'),
    })),
  )
  return { modulesRoot: folder, modules, ...COMPATIBILITY }
}
