import { readFileSync } from 'node:fs'
import { request } from 'node:https'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect } from 'vitest'
import type { ImageReport } from '#cli/commands/verify/report.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { JsonObject } from '#shared/json.ts'
import { countersign } from '#test/cli/harness.ts'
import { freePort } from '#test/cluster/parts/ports.ts'
import type { Result, Workspace } from '#test/cluster/parts/workspace.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'

export const CLI = fileURLToPath(new URL('../../../dist/cli/countersign.mjs', import.meta.url))
export const TOKEN = 'abcdefghijklmnopqrstuvwxyz234567'
export const SIGNED = 'verifyImageSignatures(i, [attestors.a]) > 0'
export const ATTESTED = 'verifyAttestationSignatures(i, attestations.a, [attestors.a]) > 0'

/** A policy about the images below the folder of its name. Its attestor and attestation are `a`. */
export interface Rule {
  cosign: object
  type?: string
  /** The kind of attestation that has this type; `intoto` by default. */
  kind?: 'referrer'
  annotations?: Record<string, string>
  /** About the image `i`. */
  expressions?: readonly string[]
}

/** Writes `countersign.yaml` and its policies. */
export function writeProject(
  workspace: Workspace,
  hosts: readonly string[],
  rules: Record<string, Rule>,
): string {
  for (const [
    name,
    { cosign, type, annotations, kind = 'intoto', expressions = [SIGNED] },
  ] of Object.entries(rules)) {
    workspace.write(`policies/${name}.json`, {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ImageValidatingPolicy',
      metadata: { name, ...(annotations && { annotations }) },
      spec: {
        matchConstraints: {
          resourceRules: [
            { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
          ],
        },
        autogen: { podControllers: { controllers: [] } },
        matchImageReferences: hosts.map((host) => ({ glob: `${host}/${name}/*` })),
        attestors: [
          {
            name: 'a',
            cosign: { ctlog: { insecureIgnoreTlog: true, insecureIgnoreSCT: true }, ...cosign },
          },
        ],
        attestations: type === undefined ? [] : [{ name: 'a', [kind]: { type } }],
        validations: expressions.map((each) => ({
          expression: `images.containers.all(i, ${each})`,
          message: `not ${each}`,
        })),
      },
    })
  }
  return workspace.write('countersign.yaml', {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    registries: { plainHttp: hosts },
    clusters: [
      {
        name: 'lab',
        tokens: [hashOf(TOKEN)],
        timeouts: { mutateSeconds: 30, validateSeconds: 30 },
      },
    ],
  })
}

/** Sends a review to a phase at this path, and gives the body of the answer. */
export type Post = (phase: 'mutate' | 'validate', route: string, body: string) => Promise<string>

/** Posts to functions that listen without TLS. */
export function postTo(urlOf: (phase: 'mutate' | 'validate') => string): Post {
  return async (phase, route, body) => {
    const headers = { 'content-type': 'application/json' }
    return (await fetch(`${urlOf(phase)}${route}`, { method: 'POST', headers, body })).text()
  }
}

/** Takes a Pod with the images through both phases. `said` has the denial and its warnings. */
export const admit = (post: Post, ...images: string[]) => admitPod(post, pod(...images))

export async function admitPod(
  post: Post,
  sent: JsonObject,
): Promise<{ allowed: boolean; said: string }> {
  const call = async (phase: 'mutate' | 'validate', object: JsonObject) => {
    const route = `/v1/lab/${TOKEN}/ivpol/${phase}?timeout=30s`
    return JSON.parse(await post(phase, route, JSON.stringify(review({ object })))).response
  }
  const { patch = btoa('[]') } = await call('mutate', sent)
  const {
    allowed,
    status,
    warnings = [],
  } = await call('validate', applyPatch(sent, JSON.parse(atob(patch))))
  return { allowed, said: [status?.message, ...warnings].join('\n') }
}

/** What the judges have to say of an image. */
export interface Expected {
  good: boolean
  /** Set for a signature by the attestor in a form that is not supported. */
  isUnsupported?: true
  /** In the report of `verify` and in the denial alike. */
  says?: RegExp | string | undefined
  /** Why cosign comes to the opposite verdict, where it does. */
  cosignDiffers?: string | undefined
}

/** Starts `countersign dev`, and gives what posts to it. */
export async function startDev(workspace: Workspace, config: string): Promise<Post> {
  const port = await freePort()
  const send = (method: string, route: string, body = '') =>
    new Promise<string>((resolve, reject) => {
      const ca = readFileSync(path.join(workspace.folder, 'state/ca.pem'))
      const headers = { 'content-type': 'application/json' }
      request(
        { host: '127.0.0.1', port, path: route, method, ca, headers, agent: false },
        (answer) => resolve(text(answer)),
      )
        .on('error', reject)
        .end(body)
    })
  const args = [
    CLI,
    'dev',
    `--config=${config}`,
    '--listen=127.0.0.1',
    `--port=${port}`,
    '--state=state',
  ]
  await workspace.serve(process.execPath, args, () => send('GET', '/livez').then(() => true))
  return (_, route, body) => send('POST', route, body)
}

export type Judge = Awaited<ReturnType<typeof startJudges>>

/** Starts `countersign dev`, and gives what compares it with `countersign verify` and with cosign. */
export async function startJudges(
  workspace: Workspace,
  hosts: readonly string[],
  rules: Record<string, Rule>,
) {
  const config = writeProject(workspace, hosts, rules)
  const post = await startDev(workspace, config)

  return async (
    image: string,
    byCosign: Promise<Result>,
    { good, isUnsupported, says, cosignDiffers }: Expected,
  ) => {
    const [cosign, verify, dev] = await Promise.all([
      byCosign,
      countersign(['verify', image, `--config=${config}`, '--output=json'], {
        env: { HOME: workspace.folder },
      }),
      admit(post, image),
    ])
    expect(verify.out, verify.err).not.toBe('')
    const report: ImageReport = JSON.parse(verify.out)
    const verdicts = {
      verify: report.verdict,
      dev: /^Policy \S+ (\w+)/.exec(dev.said)?.[1] ?? dev.allowed,
      cosign: cosign.code === 0,
    }
    expect(verdicts, [verify.out, verify.err, dev.said, cosign.stderr].join('\n')).toEqual({
      verify: good ? 'verified' : isUnsupported ? 'inconclusive' : 'rejected',
      dev: good || (isUnsupported ? 'error' : 'failed'),
      cosign: cosignDiffers === undefined ? good : !good,
    })
    const { attestors, attestations = [], validations = [] } = report
    const details = [...attestors, ...attestations, ...validations].map(({ detail }) => detail)
    if (says !== undefined)
      expect([details.join('\n'), dev.said]).toEqual(Array(2).fill(expect.stringMatching(says)))
    return { warnings: verify.err }
  }
}
