import { mkdtemp, rm } from 'node:fs/promises'
import { createServer, type RequestListener } from 'node:http'
import type { RequestOptions } from 'node:https'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { run } from '#cli/program.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call, clientPki, mountSecret, recordsOf } from '#test/fakes/served.ts'
import { SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { recorder } from '../harness.ts'
import { type Written, writeProject } from './bundle-project.ts'

const hosts = ['127.0.0.1']
const issued = (days: number) =>
  createDevCertificates({ hosts, now: new Date(Date.now() + days * 86_400_000) })
export const [TLS, OTHER, EXPIRED, EARLY] = await Promise.all([
  issued(0),
  issued(0),
  issued(-400),
  issued(9),
])
export const [CLIENT, STRANGER] = [clientPki('clients'), clientPki('strangers')]
const CLUSTER = { name: 'prod', tokens: [hashOf(TOKEN)] }
export const MTLS = { clusters: [{ ...CLUSTER, mtls: { subjects: ['CN=kube-apiserver'] } }] }
export const SOON = { timeout: 20_000, interval: 20 }

let folder: string
export const at = (name: string) => path.join(folder, name)
export const project = ({ members, ...rest }: Written = {}) =>
  writeProject(folder, { bundle: null, members: { clusters: [CLUSTER], ...members }, ...rest })
export const mount = (files: object = {}) =>
  mountSecret(at('tls'), { crt: TLS.cert, key: TLS.key, ca: CLIENT.ca, ...files })
export const withTls = () => ['--tls-cert', at('tls/crt'), '--tls-key', at('tls/key')]
export const line = (...args: string[]) => [
  ...['serve', '--config', at('countersign.yaml'), '--listen', '127.0.0.1', '--port', '0'],
  ...['--shutdown-delay', '0', ...args],
]

/** Each test file calls this once. */
export function useServedProject(): void {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    await project()
    mount()
  })
  afterEach(() => rm(folder, { recursive: true }))
}

export async function start(args = withTls(), more = {}) {
  const stop = new AbortController()
  const { io, ran } = recorder({ env: { SEAL, ...more }, signal: stop.signal })
  const ended = run(line('--metrics-port', '0', ...args), io)
  const end = () => {
    stop.abort()
    return ended
  }
  onTestFinished(async () => void (await end()))
  const logged = (event: string) => recordsOf(ran.out).filter((each) => each.event === event)
  await expect.poll(() => ran.err + ran.out, SOON).toContain('"listening"')
  const { port, metricsPort } = logged('listening')[0]!
  const origin = `${args.includes('--behind-proxy') ? 'http' : 'https'}://127.0.0.1:${port}`
  return {
    end,
    logged,
    port: Number(port),
    ran,
    get: (where: string, ca = TLS.ca) => call(origin + where, { ca }),
    metrics: async () => (await call(`http://127.0.0.1:${metricsPort}/metrics`)).text,
    ask: (image: string, options: RequestOptions = {}, where = `prod/${TOKEN}/ivpol/validate`) =>
      call(`${origin}/v1/${where}`, { ca: TLS.ca, ...options }, review({ object: pod(image) })),
  }
}

export async function neighbour(listener: RequestListener): Promise<string> {
  const server = createServer(listener)
  onTestFinished(() => closeServer(server))
  return `127.0.0.1:${await listenLocally(server)}`
}
