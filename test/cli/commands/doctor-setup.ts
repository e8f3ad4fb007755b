import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:https'
import type { AddressInfo, createServer as createTcpServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeAll, beforeEach, expect, vi } from 'vitest'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { hashOf } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { appOf, countersign } from '../harness.ts'

export const TOKEN = 'tokentokentokentokentokentoken22'

export const CONFIG = `policies: policies
endpoint: https://admission.example.com
outcomes: { key: { secrets: [{ id: a, env: SEAL }] } }
clusters:
  - name: prod
    tokens: ["${hashOf(TOKEN)}"]
    timeouts: { mutateSeconds: 10, validateSeconds: 8 }
`

export const POLICY = `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: { name: names }
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods, pods/ephemeralcontainers] }
  autogen: {podControllers: {controllers: []}}
  validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false }
  attestors: []
  validations:
    - expression: object.metadata.name != "taken"
      message: taken
`

export let folder: string
let own: DevCertificates
let elapsedMs = 0
const servers: { close(): unknown }[] = []

/** What stands between a caller and the functions. */
export interface Diagnostics {
  certificates?: DevCertificates
  /** How long each answer takes, by the clock that doctor times its calls with. */
  delayMs?: number
  /** The Date header, milliseconds from now. */
  skewMs?: number
  maxBodyBytes?: number
  /** Ends the connection in place of an answer. */
  hangUp?: (path: string) => boolean
  /** Answers in place of the functions: a status, or a body. */
  answer?: (path: string) => number | string | undefined
  /** Changes the path that the functions see. */
  rewrite?: (path: string) => string
  /** Collects the text of each answer. */
  answers?: string[]
}

/** The functions of the files as they are now, behind a door with these errors. Gives its URL. */
export async function deploy(errors: Diagnostics = {}): Promise<string> {
  const app = await appOf(path.join(folder, 'countersign.yaml'), 7_000_000)
  const { key, cert } = errors.certificates ?? own
  const server: Server = createServer({ key, cert }, async (request, response) => {
    const chunks: Buffer[] = []
    for await (const chunk of request) chunks.push(chunk)
    if (errors.hangUp?.(request.url ?? '')) {
      request.socket.destroy()
      return
    }
    const body = Buffer.concat(chunks)
    const url = `https://door.example${errors.rewrite?.(request.url ?? '') ?? request.url}`
    const headers = { 'content-type': request.headers['content-type'] ?? '' }
    const init = { method: request.method ?? 'GET', headers }
    const own = errors.answer?.(request.url ?? '')
    const isTooLarge = body.length > (errors.maxBodyBytes ?? Number.POSITIVE_INFINITY)
    const answer =
      own !== undefined || isTooLarge
        ? typeof own === 'string'
          ? new Response(own)
          : new Response('', { status: own ?? 413 })
        : await handleRequest(
            app,
            new Request(url, body.length > 0 ? { ...init, body: new Uint8Array(body) } : init),
            {},
          )
    const text = await answer.text()
    errors.answers?.push(text)
    response.setHeader('date', new Date(Date.now() + (errors.skewMs ?? 0)).toUTCString())
    elapsedMs += errors.delayMs ?? 0
    response.writeHead(answer.status).end(text)
  })
  return listening(server)
}

export async function listening(
  server: Server | ReturnType<typeof createTcpServer>,
): Promise<string> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  return `https://localhost:${(server.address() as AddressInfo).port}`
}

/** The checks of `countersign doctor`, by name; at the endpoint of the config when none is given. */
export async function doctor(endpoint: string | undefined, ...args: string[]) {
  const ran = await countersign([
    'doctor',
    '--cluster',
    'prod',
    '--config',
    path.join(folder, 'countersign.yaml'),
    '--token-file',
    path.join(folder, 'token'),
    '--ca-bundle',
    path.join(folder, 'ca.pem'),
    ...(endpoint === undefined ? [] : ['--endpoint', endpoint]),
    '--calls',
    '2',
    '--output',
    'json',
    ...args,
  ])
  type Checks = { check: string; status: string; found: string; fix?: string }[]
  const checks: Checks = ran.out.startsWith('{') ? JSON.parse(ran.out).checks : []
  expect(ran.out + ran.err).not.toContain(TOKEN)
  return { ...ran, checks, of: (name: string) => checks.find(({ check }) => check === name) }
}

/** What `countersign webhooks` prints for the files as they are now. */
export async function webhooks(...args: string[]): Promise<string> {
  const config = path.join(folder, 'countersign.yaml')
  const env = { COUNTERSIGN_TOKEN: TOKEN }
  return (
    await countersign(['webhooks', '--cluster', 'prod', '--config', config, ...args], { env })
  ).out
}

export type Edit = [from: string | RegExp, to: string]

export const constraint = (text: string): Edit => ['  matchConstraints:\n', `$&    ${text}\n`]

export const envs = (list: string) =>
  constraint(
    `namespaceSelector: { matchExpressions: [{ key: env, operator: In, values: [${list}] }] }`,
  )

/** Writes `POLICY` with these changes. */
export const edit = (...edits: Edit[]) =>
  writeFile(
    path.join(folder, 'policies/names.yaml'),
    edits.reduce((text, [from, to]) => text.replace(from, to), POLICY),
  )

/** Registers the setup and cleanup for the tests of the calling file. */
export function useDoctorProject(): void {
  useHeldTimers()
  beforeAll(async () => {
    own = await createDevCertificates({ hosts: ['localhost'] })
  })

  beforeEach(async () => {
    // Doctor judges latency and skew, so its clocks must not show how slow the machine is.
    vi.spyOn(performance, 'now').mockImplementation(() => elapsedMs)
    vi.spyOn(Date, 'now').mockReturnValue(Date.now())
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    await mkdir(path.join(folder, 'policies'))
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG)
    await writeFile(path.join(folder, 'policies/names.yaml'), POLICY)
    await writeFile(path.join(folder, 'token'), `${TOKEN}\n`)
    await writeFile(path.join(folder, 'ca.pem'), own.ca)
  })

  afterEach(async () => {
    vi.restoreAllMocks()
    for (const server of servers.splice(0)) server.close()
    await rm(folder, { recursive: true })
  })
}
