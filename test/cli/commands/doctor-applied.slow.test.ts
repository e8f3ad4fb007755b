import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { countersign } from '../harness.ts'
import {
  CONFIG,
  deploy,
  doctor,
  edit,
  envs,
  folder,
  POLICY,
  TOKEN,
  useDoctorProject,
  webhooks,
} from './doctor-setup.ts'

useDoctorProject()

describe('doctor, while policies change', () => {
  /** Makes these the policies of the files; `shop/a` is one of a namespace. */
  async function havePolicies(keys: string): Promise<void> {
    const documents = keys
      .split(' ')
      .map((key) =>
        key.startsWith('shop/')
          ? POLICY.replace('name: names', `name: ${key.slice(5)}, namespace: shop`).replace(
              'kind: ',
              'kind: Namespaced',
            )
          : POLICY.replace('name: names', `name: ${key}`),
      )
    await writeFile(path.join(folder, 'policies/names.yaml'), documents.join('---\n'))
  }

  async function doctorWith(endpoint: string, applied: string) {
    await writeFile(path.join(folder, 'applied'), applied)
    return doctor(endpoint, '--applied', path.join(folder, 'applied'))
  }

  test("leaves out a second project's webhooks, which have the same cluster name", async () => {
    await havePolicies('theirs')
    const theirs = (await webhooks())
      .replaceAll('.countersign.dev', '.second.example.com')
      .replaceAll(TOKEN, 'x'.repeat(32))
      .replace(/https:\/\/[^/]+/g, 'https://second.example.com')
    await havePolicies('ours')
    const [endpoint, ours] = [await deploy(), await webhooks()]
    const codes = []
    for (const applied of [ours, `${ours}---\n${theirs}`, theirs])
      codes.push((await doctorWith(endpoint, applied)).code)
    expect(codes).toEqual([0, 0, 1])
  })

  const other = {
    kind: 'MutatingWebhookConfiguration',
    metadata: { name: 'swapper' },
    webhooks: [
      {
        name: 'swap.example.com',
        rules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
      },
    ],
  }

  testVariants<[string, (webhooks: object[]) => object[], RegExp]>(
    [
      ['as generated', (all) => all, /^ok/],
      ['after the pin', (all) => all.toReversed(), /^fail.*after images are pinned.*out of order/],
      ['twice', (all) => [all[0]!, ...all], /^fail: the webhooks run "b" more than once$/],
    ],
    oneIn(2),
  )('sees MutatingPolicies run %s', async (_, change, expected) => {
    const mutations = ['b', 'shop/a', 'lab/a'].map((key) => JSON.stringify(tracing(key)))
    const pinning = POLICY.replace('mutateDigest: false', 'mutateDigest: true')
    await writeFile(
      path.join(folder, 'policies/names.yaml'),
      [pinning, ...mutations].join('\n---\n'),
    )
    const [mutating, validating] = parseAllDocuments(await webhooks()).map((each) => each.toJS())
    const items = [{ ...mutating, webhooks: change(mutating.webhooks) }, validating, other]
    const { of } = await doctorWith(await deploy(), JSON.stringify({ items }))
    expect(`${of('order')?.status}: ${of('order')?.found}`).toMatch(expected)
    expect(['routes', 'applied', 'coverage'].map(of)).toMatchObject(Array(3).fill({ status: 'ok' }))
    expect(of('other webhooks')).toMatchObject({
      status: 'skip',
      found: expect.stringContaining('swap.example.com of swapper'),
    })
  })

  const LONG = Array.from({ length: 8 }, (_, index) => `p${index}`).join(' ')
  const DEPLOYABLE = 'ok: the webhooks name all local policies'
  const STALE = expect.stringMatching(/^warn: the webhooks were not generated from the local files/)
  const ACCEPTED = 'ok: the functions accept the webhooks of the local files: they can be applied'
  const dropHashes = (applied: string) => applied.replace(/\/[\w-]+\.hash\.countersign\.dev/g, '')

  // In the cluster, in the functions, in the files; then what "names" and "applied" say. A first word
  // `stored` stands for URLs without hashes.
  testVariants(
    [
      ['nothing is to be done', 'a shop/b', 'a shop/b', 'a shop/b', undefined, DEPLOYABLE],
      ['a rename can begin with either step', 'a', 'a', 'b', ACCEPTED, STALE],
      ['a deployed rename only needs a sync', 'a', 'b', 'b', undefined, STALE],
      ['an applied rename only needs a deployment', 'b', 'a', 'b', ACCEPTED, DEPLOYABLE],
      ['webhooks without hashes need a sync', 'stored a', 'a', 'a', undefined, STALE],
      ['a short name is in order', LONG, LONG, LONG, undefined, DEPLOYABLE],
      ['a new short name can be applied first', LONG, LONG, `a ${LONG}`, ACCEPTED, STALE],
      [
        'a lost short name without hashes needs a sync',
        `stored ${LONG}`,
        'a',
        'a',
        undefined,
        STALE,
      ],
    ],
    oneIn(2),
  )('says that %s', async (_, cluster, functions, files, ...expected) => {
    await havePolicies(cluster.replace(/^stored /, ''))
    const applied = cluster.startsWith('stored ') ? dropHashes(await webhooks()) : await webhooks()
    await havePolicies(functions)
    const endpoint = await deploy()
    await havePolicies(files)
    const { of } = await doctorWith(endpoint, applied)
    const said = [of('names'), of('applied')].map((each) => each && `${each.status}: ${each.found}`)
    expect(said).toEqual(expected)
    expect(of('coverage')?.status).toBe('ok')
  })

  test('fails for a stored webhook without hashes whose MutatingPolicy the functions lack', async () => {
    const have = (key: string) =>
      writeFile(path.join(folder, 'policies/names.yaml'), JSON.stringify(tracing(key)))
    await have('gone')
    const applied = dropHashes(await webhooks())
    await have('kept')
    expect((await doctorWith(await deploy(), applied)).of('applied')).toMatchObject({
      status: 'fail',
      found: expect.stringContaining('"gone", which the functions do not have'),
    })
  })

  test('fails for functions that explain nothing, and says to deploy them', async () => {
    const { of } = await doctor(await deploy({ rewrite: (url) => url.replace('explain', 'other') }))
    expect(of('validate')).toMatchObject({ status: 'fail', fix: expect.stringMatching(/^deploy/) })
  })

  testVariants(
    [
      ['a list in JSON', 'ok', () => webhooks('-o', 'json')],
      ['calls of a Service', 'ok', () => webhooks('--service', 'edge/door')],
      ['files of the API server', 'ok', () => webhooks('--flavour', 'static')],
      [
        'a URL without names',
        'ok',
        async () => (await webhooks()).replace('validate/names', 'validate'),
      ],
      [
        'URLs of another cluster',
        'warn',
        async () => (await webhooks()).replaceAll('/prod/', '/lab/'),
      ],
      ['an empty list', 'warn', async () => '{"kind":"List","items":[]}'],
    ],
    oneIn(2),
  )('reads %s: %s', async (_, status, applied) => {
    const { of } = await doctorWith(await deploy(), await applied())
    expect(of('applied')?.status).toBe(status)
  })

  /** Nothing listens there: these checks need no functions. */
  const NOWHERE = 'https://localhost:1'

  test("says what is true of the cluster's own platform", async () => {
    const keys = `    platform: aks\n    bearer: ["${'a'.repeat(64)}"]\n$&`
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace('    timeouts', keys))
    const { of } = await doctor(NOWHERE)
    expect(of('egress')?.fix).toMatch(/^AKS: .*outbound address/)
    expect(of('platform')).toMatchObject({
      status: 'warn',
      found: expect.stringContaining('cannot use bearer'),
    })
  })

  test('fails for a widened selector although the functions are deployed, and says what to run', async () => {
    await edit(envs('a'))
    const applied = await webhooks()
    await edit(envs('a, b'))
    const endpoint = await deploy()
    const { code, checks } = await doctorWith(endpoint, applied)
    expect([code, checks.filter(({ status }) => status === 'fail')]).toMatchObject([
      1,
      [
        {
          check: 'coverage',
          fix: expect.stringContaining('`countersign sync --cluster prod`'),
        },
      ],
    ])
    expect((await doctorWith(endpoint, await webhooks())).code).toBe(0)
  })

  test('refuses a selector that no API server takes', async () => {
    const { code, err } = await doctorWith(NOWHERE, (await webhooks()).replace('NotIn', 'Not'))
    expect([code, err]).toEqual([2, expect.stringContaining('not a valid selector operator')])
  })

  test('does not take silence about names for a yes', async () => {
    const endpoint = await deploy({ answer: (url) => (url.includes('/names') ? 502 : undefined) })
    const { of } = await doctorWith(endpoint, await webhooks())
    expect(of('applied')?.status).toBe('skip')
  })

  testVariants(
    [
      ['an empty file', ''],
      ['other objects', POLICY],
      ['broken YAML, without quoting it', `url: *${TOKEN}`],
    ],
    oneIn(2),
  )('refuses %s', async (_, text) => {
    const { code, err } = await doctorWith(await deploy(), text)
    expect([code, err]).toEqual([2, expect.stringContaining('--applied ')])
  })
})

describe('doctor, with ValidatingPolicies', () => {
  const validating = POLICY.replace('ImageValidating', 'Validating').replace(
    /^ {2}(validationConfigurations|attestors).*\n/gm,
    '',
  )
  const namespaced = validating
    .replace('kind: ', 'kind: Namespaced')
    .replace('name: names', 'name: names, namespace: shop')
  const have = (...documents: string[]) =>
    writeFile(path.join(folder, 'policies/names.yaml'), documents.join('---\n'))

  async function applyWebhooks(): Promise<string[]> {
    const line = ['webhooks', '--cluster', 'prod', '--config', `${folder}/countersign.yaml`]
    const { out } = await countersign(line, { env: { COUNTERSIGN_TOKEN: TOKEN } })
    await writeFile(`${folder}/applied`, out)
    return ['--applied', `${folder}/applied`]
  }

  testVariants(
    [
      ['alone', [validating, namespaced]],
      ['beside an image policy of the same name', [POLICY, validating, namespaced]],
    ],
    oneIn(2),
  )('accepts their webhooks %s', async (_, documents) => {
    await have(...documents)
    const { of, code } = await doctor(await deploy(), ...(await applyWebhooks()))
    const statuses = ['routes', 'applied', 'coverage'].map((check) => of(check)?.status)
    expect([code, ...statuses]).toEqual([0, 'ok', 'ok', 'ok'])
  })

  test('does not take the webhook of an image policy for theirs', async () => {
    const applied = await applyWebhooks()
    await have(POLICY, validating)
    const { of } = await doctor(await deploy(), ...applied)
    expect(of('coverage')).toMatchObject({
      status: 'fail',
      found: expect.stringContaining('no webhook'),
    })
  })

  test.each(['vpol', 'nvpol'])('fails if a gateway lacks /%s', async (scope) => {
    await have(validating, namespaced)
    const answer = (url: string) => (url.includes(`/${scope}/`) ? 404 : undefined)
    const { checks } = await doctor(await deploy({ answer }))
    expect(checks.filter(({ status }) => status === 'fail')).toMatchObject([
      {
        check: 'routes',
        found: expect.stringMatching(DRY_RUN_SAYS.notServed(`/${scope}/validate`)),
      },
    ])
  })
})
