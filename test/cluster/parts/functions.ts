import { randomBytes } from 'node:crypto'
import { readdirSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import path from 'node:path'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { type Lambda, type LambdaOptions, startLambda } from '#test/contract/runtimes/lambda.ts'
import { withVersion } from '#test/fakes/version.ts'
import type { KubeObject } from './objects.ts'
import { AWS_ENV, type Workspace } from './workspace.ts'

/** One call of the API server and the function's answer. ImageReviews have neither `request` nor `response`. */
export interface Call {
  /** The function: `mutate`, `validate` or `image-review`. */
  phase: string
  path: string
  status: number
  ms: number
  request?: {
    uid: string
    namespace?: string
    operation: string
    kind: { kind: string }
    object: KubeObject | null
  }
  response?: { allowed: boolean; patch?: string; warnings?: string[] }
}

/** What a function logs about a review. */
export interface Decision {
  uid: string
  seal: string
  calls: { registry: number; kms: number }
}

/**
 * By function: `down` cuts the connection, `slow` answers later than anybody waits, and
 * `unrouted` is a gateway from before those kinds of policy that check no images.
 * A number is the status with which a Function URL turns the call away. A function answers in its place.
 */
export type Outage = Readonly<Record<string, 'down' | 'slow' | 'unrouted' | 403 | 429 | StandIn>>

type StandIn = (url: string, body: string) => Promise<Response>

/** Passes each call on to its function, and changes nothing but the version in the report. */
export function answerAs(version: string): StandIn {
  return async (url, body) => {
    const headers = { 'content-type': 'application/json' }
    const answer = await fetch(url, { method: 'POST', headers, body })
    const text = withVersion(await answer.text(), version)
    return new Response(text, { status: answer.status, headers })
  }
}

export const TOO_OLD: Outage = { mutate: answerAs('0.9.0'), validate: answerAs('0.9.0') }

/** What a function was started with. */
export interface Deployed {
  folder: string
  settings: Partial<LambdaOptions>
}

export type Functions = Awaited<ReturnType<typeof startFunctions>>

/** A TLS endpoint that leads to built bundles in the Lambda emulator, and notes what passes. */
export async function startFunctions(workspace: Workspace, { key, cert }: DevCertificates) {
  const env: Record<string, string> = {
    ...AWS_ENV,
    SEAL_SECRET: randomBytes(32).toString('base64'),
  }
  const calls: Call[] = []
  const lambdas = new Map<string, Lambda>()
  const deployed = new Map<string, Deployed>()
  let outage: Outage = {}

  async function forward(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const { url = '', method = 'GET' } = incoming
    const phase = /\/(mutate|validate|image-review)\b/.exec(url)?.[1] ?? 'validate'
    const body = (await readRequestBody(incoming)).toString('utf8')
    if (outage[phase] === 'down') outgoing.destroy()
    if (outage[phase] === 'down' || outage[phase] === 'slow') return
    const refusal = outage[phase]
    if (typeof refusal === 'number') {
      outgoing.writeHead(refusal, { 'content-type': 'application/json' }).end('{"Message":null}')
      return
    }
    if (outage[phase] === 'unrouted' && /\/n?[vm]pol\//.test(url)) {
      outgoing.writeHead(404).end('{"message":"Not Found"}')
      return
    }
    const start = performance.now()
    const target = `${lambdas.get(phase)?.url}${url}`
    const answer =
      typeof refusal === 'function'
        ? await refusal(target, body)
        : await fetch(target, {
            method,
            headers: { 'content-type': incoming.headers['content-type'] ?? '' },
            body: body || null,
          })
    const text = await answer.text()
    // All that the API server tells of a function that failed is "unknown".
    if (answer.status >= 500)
      console.error(phase, text, lambdas.get(phase)?.lines.slice(-20).join('\n'))
    const review = answer.ok &&
      body !== '' && { request: JSON.parse(body).request, response: JSON.parse(text).response }
    calls.push({
      phase,
      path: url,
      status: answer.status,
      ms: performance.now() - start,
      ...review,
    })
    const headers = [...answer.headers].filter(([name]) => name !== 'content-length')
    outgoing.writeHead(answer.status, Object.fromEntries(headers)).end(text)
  }

  const server = createServer({ key, cert }, (incoming, outgoing) => {
    forward(incoming, outgoing).catch(() => outgoing.destroy())
  })
  workspace.onClose(() => closeServer(server))
  const port = await listenLocally(server)

  return {
    url: `https://127.0.0.1:${port}`,
    calls,
    /** The variables of the functions that are deployed from now on. */
    env,

    /** Later calls go to cold functions of the bundles in this folder; those under way end where they began. */
    async deploy(
      folder: string,
      settings: Record<string, Partial<LambdaOptions>> = {},
      phases = readdirSync(folder),
    ): Promise<void> {
      for (const phase of phases) {
        const entry = path.join(folder, phase, 'index.mjs')
        const lambda = await startLambda({
          entry,
          env,
          frontDoor: 'http-api',
          timeoutMs: 35_000,
          ...settings[phase],
        })
        workspace.onClose(lambda.close)
        lambdas.set(phase, lambda)
        deployed.set(phase, { folder, settings: { ...settings[phase] } })
      }
    },

    /** By function: what it was last started with. */
    listDeployed: (): ReadonlyMap<string, Deployed> => new Map(deployed),

    /** The function of this name that was deployed last. */
    get: (name: string) => lambdas.get(name)!,

    /** The log line about a call; it may arrive after the answer. */
    decisionOf({ phase, request }: Call): Decision | undefined {
      const line = lambdas
        .get(phase)
        ?.lines.find((each) => each.includes('"event":"decision"') && each.includes(request!.uid))
      return line === undefined ? undefined : JSON.parse(line)
    },

    async while<T>(state: Outage, work: () => Promise<T>): Promise<T> {
      outage = state
      try {
        return await work()
      } finally {
        outage = {}
      }
    },
  }
}
