import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { DRY_RUN_POD } from '#shared/admission/dry-run/pod.ts'
import { denied } from '#shared/admission/response.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort } from '#shared/ports.ts'
import { askDirectly } from '#shared/tools/fleet/inspect/functions/direct.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { appWithEngine } from '#test/fakes/app.ts'
import { ask, type Told } from '#test/fakes/ask.ts'
import { review } from '#test/fakes/review.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { countersign } from '../harness.ts'
import { CONFIG, config, folder, NEWER, TOKEN, useWebhooksProject } from './webhooks-setup.ts'

useWebhooksProject()

describe('countersign sync refuses before it reaches any cluster', () => {
  test.each([
    ['an unknown cluster', '--cluster prod-eu nowhere', /has no cluster nowhere/],
    [
      'one token for two clusters',
      '--token-file DIR/tokens/edge.token',
      /--token-file is for one cluster/,
    ],
    [
      "another cluster's token",
      '--cluster prod-eu --token-file DIR/tokens/edge.token',
      /does not match cluster prod-eu/,
    ],
    ['a wrong token in the folder', '--token-dir DIR/tokens', /does not match cluster prod-eu/],
    ['a folder that is not there', '--token-dir DIR/none', /--token-dir \S+none /],
    ['a refresh without any list', '--refresh-only', /prod-eu has no verified list to refresh/],
    ['a refresh that only checks', '--refresh-only --check', /cannot be used with/],
    ['both directions', '--hand-over --take-back', /cannot be used with/],
    ['a hand-over that removes', '--hand-over --remove', /cannot be used with/],
    ['two modes', '--check --dry-run', /cannot be used with/],
  ])('%s', async (_, line, error) => {
    await writeFile(config, CONFIG.replace('admission.example.com', '127.0.0.1'))
    await mkdir(path.join(folder, 'tokens'))
    for (const name of ['edge.token', 'prod-eu'])
      await writeFile(path.join(folder, 'tokens', name), NEWER)
    const args = line.split(' ').map((word) => word.replace('DIR', folder))
    const { code, out, err } = await countersign(['sync', '--config', config, ...args])
    expect({ code, out, err }).toEqual({ code: 2, out: '', err: expect.stringMatching(error) })
    expect(err).not.toContain(NEWER)
  })

  test("an endpoint that is still an example's", async () => {
    const { code, err } = await countersign(['sync', '--config', config])
    expect([code, err]).toEqual([2, expect.stringContaining('is a placeholder')])
  })
})

describe('sync --remove', () => {
  test.each([
    ['stops at a no', '', 'n', 1, /nothing was deleted/],
    ['goes on after a yes', '', 'y', 1, /kubectl/],
    ['does not ask with --yes', '--yes', 'n', 0, /kubectl/],
    ['does not ask for a dry run', '--dry-run', 'n', 0, /kubectl/],
    ['goes on without a terminal', '', undefined, 0, /kubectl/],
  ])('%s', async (_, flag, answer, count, said) => {
    const questions: string[] = []
    const ask = async (question: string) => (questions.push(question) && answer) || ''
    const args = ['sync', '--config', config, '--cluster', 'edge', '--remove', flag].filter(Boolean)
    // Without kubectl on the PATH, a sync that goes on fails there.
    const { out, err } = await countersign(args, { env: { PATH: folder }, ...(answer && { ask }) })
    expect(questions).toEqual(Array(count).fill(expect.stringContaining('webhooks of edge?')))
    expect(out + err).toMatch(said)
  })
})

async function deploy() {
  const { deployment } = await readDeployment(config)
  const deny = async () => denied('no')
  const app = appWithEngine({
    deployment,
    engine: { mutate: deny, validate: deny },
    hash: nodeHash,
    maxBodyBytes: 100_000,
    now: () => 0,
    log: () => undefined,
  })
  const post = (url: string, body: unknown, told?: Told) =>
    ask(
      app,
      url.replace(/^.*\/base/, ''),
      { method: 'POST', headers: { 'content-type': 'application/json' }, body: String(body) },
      told,
    )
  return { deployment, post }
}

describe('the answer of the functions to the test Pod', () => {
  const ANSWER = /^countersign answered [0-9a-f]{12}$/

  test.each([
    ['comes with the verdict, which it does not change', { dryRun: true }, ANSWER],
    ['is not given outside a dry run', { dryRun: false }, /^none$/],
    ['is not given to other Pods', { dryRun: true, name: 'web' }, /^none$/],
  ])('%s', async (_, changes, warning) => {
    const { post } = await deploy()
    const body = JSON.stringify(review({ name: DRY_RUN_POD, ...changes }))
    const answer = await post(`/v1/prod-eu/${TOKEN}/ivpol/validate`, body)
    const { allowed, warnings = ['none'] } = JSON.parse(await answer.text()).response
    expect([allowed, warnings[0]]).toEqual([false, expect.stringMatching(warning)])
  })

  test.each<[string, Told]>([
    ['build', {}],
    ['none', { refused: new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', ''), isFallback: true }],
  ])('can report the source of the policies as %s', async (source, told) => {
    const { post } = await deploy()
    const body = JSON.stringify(review({ name: DRY_RUN_POD, dryRun: true }))
    const answer = await post(`/v1/prod-eu/${TOKEN}/ivpol/validate`, body, told)
    expect(JSON.parse(await answer.text()).response.warnings[1]).toMatch(
      new RegExp(
        `^countersign reports .* source=${source} cluster=prod-eu mode=enforce config=\\w{12} settings=\\w{12} baseName=countersign.dev$`,
      ),
    )
  })
})

describe('the check of the deployment', () => {
  const refused: FetchPort = () => Promise.reject(new Error('ECONNREFUSED'))
  const failsWith =
    (code: string): FetchPort =>
    () =>
      Promise.reject(Object.assign(new Error('refused'), { code }))
  const redirects: FetchPort = async () => new Response('', { status: 307 })
  const older: FetchPort = async (_, { body }) =>
    Response.json({
      apiVersion: 'admission.k8s.io/v1',
      kind: 'AdmissionReview',
      response: { uid: JSON.parse(String(body)).request.uid, allowed: true },
    })
  const noBundle = { refused: new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', 'none') }
  type Case = { cluster?: Partial<ClusterConfig>; fetch?: FetchPort; token?: string; told?: Told }

  test.each<[string, Case, RegExp]>([
    ['passes for the deployed policies', {}, /^ok: $/],
    [
      'warns of other policies whose names are all there',
      { cluster: { policies: ['signed'] } },
      /^ok: policy set \w+ is deployed/,
    ],
    [
      'warns of a missing policy',
      { cluster: { policies: ['signed', 'other'] } },
      /^ok: these policies are not deployed: other; the deployed policies decide/,
    ],
    [
      'fails for a token that is not deployed',
      { token: NEWER },
      /^the validate .* does not accept the token/,
    ],
    [
      'fails without a connection',
      { fetch: refused },
      /^the validate function at \S+ does not answer.* ECONNREFUSED/,
    ],
    [
      'names webhooks.caFile for a private CA',
      { fetch: failsWith('DEPTH_ZERO_SELF_SIGNED_CERT') },
      new RegExp(`${DRY_RUN_SAYS.caNotTrusted.source} of cluster prod-eu`),
    ],
    [
      'says that webhooks.caFile holds another CA',
      {
        fetch: failsWith('UNABLE_TO_VERIFY_LEAF_SIGNATURE'),
        cluster: { webhooks: { caFile: 'ca.pem' } },
      },
      /put the CA that issued it into the file of webhooks\.caFile/,
    ],
    [
      'advises no deployment for an expired certificate',
      { fetch: failsWith('CERT_HAS_EXPIRED') },
      /not valid: refused; replace it/,
    ],
    ['fails for a redirect', { fetch: redirects }, /^the validate .* HTTP 307/],
    [
      'fails for functions that do not know the test Pod',
      { fetch: older },
      /^the functions are too old/,
    ],
    [
      'fails for functions without policies',
      { told: noBundle },
      /^the validate .*POLICY_BUNDLE_UNAVAILABLE/,
    ],
    [
      'warns where cidrs may keep it out',
      { fetch: refused, cluster: { cidrs: ['192.0.2.0/24'] } },
      /^ok: only the dry-run Pod/,
    ],
    [
      'warns where it lacks the bearer token',
      { fetch: refused, cluster: { bearer: ['a'] } },
      /^ok: only the dry-run Pod/,
    ],
  ])('%s', async (_, { cluster, fetch, token = TOKEN, told }, expected) => {
    const { deployment, post } = await deploy()
    const caller = {
      deployment,
      cluster: { ...deployment.config.clusters[0]!, ...cluster },
      fetch: fetch ?? (((url, { body }) => post(url, body, told)) satisfies FetchPort),
      hash: nodeHash,
      signal: new AbortController().signal,
    }
    const { problems, obstacle } = await askDirectly(caller, { token, caBundle: undefined })
    const outcome = obstacle ? formatProblem(obstacle) : `ok: ${problems.map(formatProblem).join()}`
    expect(outcome).toMatch(expected)
  })
})
