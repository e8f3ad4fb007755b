import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { tracing } from '#test/fakes/pod-mutations.ts'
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

  test.each<[string, (webhooks: object[]) => object[], RegExp]>([
    ['as generated', (all) => all, /^ok/],
    ['after the pin', (all) => all.toReversed(), /^fail.*after images are pinned.*out of order/],
    ['twice', (all) => [all[0]!, ...all], /^fail: the webhooks run "b" more than once$/],
  ])('sees MutatingPolicies run %s', async (_, change, expected) => {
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

  const MANY = Array.from({ length: 20 }, (_, index) => `p${index}`).join(' ')
  const APPLICABLE = 'ok: all local policies are deployed: their webhooks can be applied'
  const DEPLOYABLE = 'ok: the webhooks name all local policies'
  const LACKS_B =
    'fail: not deployed: "b"; webhooks generated from the local files would deny everything'
  const UNASKED_B = 'warn: no validating webhook covers "b"'
  const stillNames = (name: string) =>
    `fail: the webhooks name "${name}", which the local files do not have`
  const DENYING =
    'fail: the webhooks name "b", which the functions do not have, so they deny everything'

  // In the cluster, in the functions, in the files; then what "names" and "applied" say.
  test.each([
    ['nothing is to be done', 'a shop/b', 'a shop/b', 'a shop/b', undefined, DEPLOYABLE],
    ['a new policy is deployed first', 'a', 'a', 'a b', LACKS_B, UNASKED_B],
    ['one among many is new', MANY, MANY, `${MANY} b`, LACKS_B, UNASKED_B],
    ['a deployed policy is not enforced yet', 'a', 'a b', 'a b', undefined, UNASKED_B],
    ['a removal is applied first', 'a b', 'a b', 'a', APPLICABLE, stillNames('b')],
    ['an applied removal can be deployed', 'a', 'a b', 'a', APPLICABLE, DEPLOYABLE],
    ['a rename has no order in one step', 'a', 'a', 'b', LACKS_B, stillNames('a')],
    ['a move into a namespace is a rename', 'b', 'b', 'shop/b', LACKS_B, stillNames('b')],
    ['a removal was deployed too early', 'a b', 'a', 'a', undefined, DENYING],
    ['a new policy was applied too early', 'a b', 'a', 'a b', LACKS_B, DENYING],
  ])('says that %s', async (_, cluster, functions, files, ...expected) => {
    await havePolicies(cluster)
    const applied = await webhooks()
    await havePolicies(functions)
    const endpoint = await deploy()
    await havePolicies(files)
    const { of } = await doctorWith(endpoint, applied)
    const said = [of('names'), of('applied')].map((each) => each && `${each.status}: ${each.found}`)
    expect(said).toEqual(expected)
  })

  const LONG = Array.from({ length: 40 }, (_, index) => `${'x'.repeat(200)}${index}`).join(' ')

  // In the cluster, in the functions, in the files; then what "names", "applied" and "coverage" say.
  test.each([
    ['is in order', LONG, LONG, LONG, undefined, 'ok', 'ok'],
    ['would be lost by a deployment', LONG, LONG, `a ${LONG}`, 'fail', 'fail', 'warn'],
    ['was lost by a deployment', LONG, `a ${LONG}`, `a ${LONG}`, undefined, 'fail', 'warn'],
    ['is not yet known after a removal', 'a', `a ${LONG}`, LONG, 'fail', 'fail', 'fail'],
  ])('says that a short name %s', async (_, cluster, functions, files, ...expected) => {
    await havePolicies(cluster)
    const applied = await webhooks()
    await havePolicies(functions)
    const endpoint = await deploy()
    await havePolicies(files)
    const { of } = await doctorWith(endpoint, applied)
    expect(['names', 'applied', 'coverage'].map((check) => of(check)?.status)).toEqual(expected)
  })

  const STALE = expect.stringMatching(/^warn: the webhooks were not generated from the local files/)
  const ACCEPTED = 'ok: the functions accept the webhooks of the local files: they can be applied'

  /** Like `havePolicies`; a first word `deny` leaves `staleWebhooks: evaluate` out of the config. */
  async function haveFiles(keys: string): Promise<void> {
    const setting = keys.startsWith('deny ') ? '' : 'staleWebhooks: evaluate\n'
    await writeFile(path.join(folder, 'countersign.yaml'), setting + CONFIG)
    await havePolicies(keys.replace(/^deny /, ''))
  }

  test.each([
    ['nothing is to be done', 'a shop/b', 'a shop/b', 'a shop/b', undefined, DEPLOYABLE],
    ['a rename can begin with either step', 'a', 'a', 'b', ACCEPTED, STALE],
    ['a deployed rename only needs a sync', 'a', 'b', 'b', undefined, STALE],
    ['an applied rename only needs a deployment', 'b', 'a', 'b', ACCEPTED, DEPLOYABLE],
    ['webhooks without hashes need a sync', 'deny a', 'a', 'a', undefined, STALE],
    ['functions that still deny need the old order', 'a b', 'deny a', 'a b', LACKS_B, DENYING],
  ])('says under evaluate that %s', async (_, cluster, functions, files, ...expected) => {
    await haveFiles(cluster)
    const applied = await webhooks()
    await haveFiles(functions)
    const endpoint = await deploy()
    await haveFiles(files)
    const { of } = await doctorWith(endpoint, applied)
    const said = [of('names'), of('applied')].map((each) => each && `${each.status}: ${each.found}`)
    expect(said).toEqual(expected)
    expect(of('coverage')?.status).toBe('ok')
    expect(of('stale webhooks')).toBeUndefined()
  })

  test('fails for functions that take the hashes in a URL for a name', async () => {
    const rewrite = (url: string) => url.replace('.hash.countersign.dev', '')
    await haveFiles('deny a')
    const older = await deploy({ rewrite })
    await haveFiles('a')
    expect((await doctor(older)).of('stale webhooks')?.status).toBe('fail')
  })

  test.each([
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
  ])('reads %s: %s', async (_, status, applied) => {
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

  test.each([
    ['an empty file', ''],
    ['other objects', POLICY],
    ['broken YAML, without quoting it', `url: *${TOKEN}`],
  ])('refuses %s', async (_, text) => {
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

  test.each([
    ['alone', [validating, namespaced]],
    ['beside an image policy of the same name', [POLICY, validating, namespaced]],
  ])('accepts their webhooks %s', async (_, documents) => {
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
