import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import { objectsAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { SYNC_RULES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { VERIFIED_ROLE } from '#shared/tools/webhook/verified-list/names.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { DRY_RUN_SAYS, SYNC_SAYS } from '#test/sentences/sync.ts'
import { TOKEN_SAYS } from '#test/sentences/tokens.ts'
import {
  CREATIONS,
  listingBinding,
  listingRole,
  ownedPod,
  RBAC_RULE,
  RBAC_WRITES,
  STORED,
  UPDATES,
} from '#test/shared/tools/webhook/verified-list/requests.ts'
import { openGuide } from './parts/guide.ts'
import { testHandOver } from './parts/hand-over.ts'
import { startNeighbours } from './parts/neighbours.ts'
import { type KubeObject, pod } from './parts/objects.ts'
import { matching, ownWebhooks } from './parts/policies.ts'
import { MISSING } from './parts/programs.ts'
import {
  ADMISSION,
  type Files,
  type Fleet,
  type Observer,
  startFleet,
  TOKENS,
} from './parts/sync.ts'
import { listCreations, VALIDATING_POLICIES, validatingPolicy } from './parts/validating.ts'
import { HAS_IMAGE_VOLUMES } from './parts/version.ts'
import { Workspace } from './parts/workspace.ts'

const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations/mutate.countersign.dev`
const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations/validate.countersign.dev`
const RIGHT = { signed: 'admitted', unsigned: 'denied' }
const ANY_TOKEN = new RegExp(Object.values(TOKENS).join('|'))
/** The functions answer at their URL, but the API server is told to use a Service that is not there. */
const BROKEN = { service: 'default/nowhere' }
const SLOWER = { timeouts: { mutateSeconds: 29, validateSeconds: 29 } }
/** An API server that does not know image volumes takes them for empty folders. */
const KNOWN_CREATIONS = CREATIONS.filter(
  ([, pod]) => HAS_IMAGE_VOLUMES || !objectsAt(pod, 'spec', 'volumes').some(({ image }) => image),
)

let fleet: Fleet

const command = (line: string) => fleet.project.shell(`countersign sync ${line}`)
const isWrite = ({ method, path }: Parameters<Observer>[0]) =>
  method !== 'GET' && path.startsWith(ADMISSION)
const names = async () => (await fleet.one.objects()).map(({ metadata }) => metadata.name)
const webhooks = async () => (await fleet.one.objects()).map((each) => each.webhooks)
const policy = (name: string, spec?: object) => fleet.policy(name, spec)
const patch = (path: string, ...operations: object[]) =>
  fleet.one.send('PATCH', path, operations, 'application/json-patch+json')
const setTimeoutByHand = (path: string) =>
  patch(path, { op: 'replace', path: '/webhooks/0/timeoutSeconds', value: 17 })
const addTerm = (path: string, value: object) =>
  patch(path, { op: 'add', path: '/webhooks/0/namespaceSelector/matchExpressions/-', value })

async function install(): Promise<void> {
  expect(await fleet.sync()).toMatchObject({ status: 'synced', tested: true })
}

/** Calls `work` after the first request that `when` picks. */
function once(when: (request: Parameters<Observer>[0]) => boolean, work: () => Promise<unknown>) {
  let isDone = false
  return async (request: Parameters<Observer>[0]) => {
    if (isDone || !when(request)) return
    isDone = true
    await work()
  }
}

describe.skipIf(MISSING.length > 0)('sync', () => {
  const workspace = new Workspace()
  beforeAll(async () => {
    fleet = await startFleet(workspace)
  })
  afterAll(() => workspace.close())
  beforeEach(async () => {
    await Promise.all([fleet.one.clear(), fleet.two.clear()])
    fleet.write()
  })

  test("the guide's commands install both clusters, and a second run writes nothing", async () => {
    const follow = openGuide(fleet.project, 'sync.md', { 'prod-eu': 'one', 'prod-us': 'two' })
    const first = (await follow('Preview the changes')) + (await follow('Sync'))
    expect(first).toMatch(/^\+ +url: .*\/v1\/two\/<token>\/ivpol.*^one: synced.*^two: synced/ms)
    expect(first).not.toMatch(ANY_TOKEN)
    for (const member of [fleet.one, fleet.two]) expect(await member.verdicts()).toEqual(RIGHT)

    const writes = () =>
      [fleet.one, fleet.two].flatMap((member) =>
        member
          .audit()
          .filter(({ objectRef }) => /^(mutating|validating)/.test(objectRef?.resource ?? '')),
      ).length
    const before = writes()
    const second = await command('-o json')
    const same = { status: 'unchanged', changes: [], tested: true, warnings: [] }
    expect(JSON.parse(second.stdout)).toMatchObject({ clusters: [same, same], skipped: [] })
    expect(writes()).toBe(before)

    await setTimeoutByHand(VALIDATING)
    await follow('Find drift', { exitCode: 1 })
    expect(await command('--remove --cluster one')).toMatchObject({ code: 0 })
    expect([await names(), (await fleet.two.objects()).length]).toEqual([[], 2])
  })

  test('a cluster whose webhooks fail is put back, and the rollout stops', async () => {
    await install()
    const before = await webhooks()
    fleet.write({ webhooks: BROKEN })
    const { code, stdout } = await command('--token-dir tokens -o json')
    expect(JSON.parse(stdout)).toMatchObject({
      clusters: [{ error: expect.stringContaining('failed calling webhook'), rollback: 'done' }],
      skipped: ['two'],
    })
    expect([code, await webhooks(), await fleet.two.objects()]).toEqual([2, before, []])
    await expect.poll(fleet.one.verdicts).toEqual(RIGHT)
  })

  testVariants([
    ['is down', 'down', /ECONNREFUSED/],
    ['forbids it', 'guest', /User "guest" cannot list.*\(403\)/],
    ['is another one', 'second', SYNC_SAYS.otherCluster('two')],
  ])('a cluster that %s fails, and the next is still compared', async (_, context, error) => {
    const labels = { 'countersign.dev/cluster': 'two' }
    await fleet.two.api('POST', `${ADMISSION}/validatingwebhookconfigurations`, {
      metadata: { name: 'validate.countersign.dev', labels },
    })
    fleet.write({ one: { context } })
    const { code, stdout } = await command('--check -o json')
    expect(code).toBe(2)
    expect(JSON.parse(stdout).clusters).toMatchObject([
      { status: 'failed', error: expect.stringMatching(error) },
      { status: 'drift' },
    ])
  })

  testVariants([
    ['Ignore', { ...BROKEN, forceIgnore: true }, {}, DRY_RUN_SAYS.notAnswered],
    [
      'Ignore and a match condition',
      { ...BROKEN, forceIgnore: true },
      {
        matchConditions: [
          { name: 'user', expression: "request.?userInfo.username.orValue('') == 'sync'" },
        ],
      },
      DRY_RUN_SAYS.notAnswered,
    ],
  ])(
    'webhooks that cannot be called are taken out again under %s',
    async (_, webhooks, spec, error) => {
      fleet.write({ webhooks, policies: [policy('signed', spec)] })
      expect(await fleet.sync()).toMatchObject({
        rollback: 'done',
        error: expect.stringMatching(error),
      })
      expect(await names()).toEqual([])
    },
  )

  test('an error of the API server that quotes the URL has no token', async () => {
    const { ca } = await createDevCertificates({ hosts: ['127.0.0.1'] })
    const { error } = await fleet.sync({
      caBundle: btoa(ca),
      trustingFetch: () => trustingFetch(fleet.tls.ca),
    })
    expect(error).toMatch(/\/v1\/one\/<token>\/ivpol\/mutate.*unknown authority/)
    expect(error).not.toMatch(ANY_TOKEN)
  })

  test('the Pod goes where the selectors lead, and the lack of such a place is said', async () => {
    const is = (key: string) => ({ matchExpressions: [{ key, operator: 'In', values: ['yes'] }] })
    fleet.write({ webhooks: { namespaceSelector: is('checked'), objectSelector: is('mine') } })
    expect(await fleet.sync()).toMatchObject({
      status: 'synced',
      tested: false,
      warnings: Array(2).fill(expect.stringMatching(DRY_RUN_SAYS.notSent)),
    })
    const labels = { checked: 'yes', 'pod-security.kubernetes.io/enforce': 'restricted' }
    await fleet.one.api('POST', '/api/v1/namespaces', { metadata: { name: 'shop', labels } })
    expect(await fleet.sync()).toMatchObject({ status: 'unchanged', tested: true })
  })

  test('a write that the API server refuses puts back the writes before it', async () => {
    await install()
    const before = await webhooks()
    fleet.write({ one: SLOWER })
    const { send, api } = fleet.one
    const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/sync'
    const [own, ...others] = SYNC_RULES
    const mutating = { ...own, resources: ['mutatingwebhookconfigurations'] }
    await api('PATCH', role, { rules: [{ ...own, verbs: ['list'] }, mutating, ...others] })
    onTestFinished(async () => void (await send('PATCH', role, { rules: SYNC_RULES })))
    expect(await fleet.sync()).toMatchObject({
      rollback: 'done',
      error: expect.stringMatching(/cannot patch resource "validatingwebhookconfigurations"/),
    })
    expect(await webhooks()).toEqual(before)
  })

  test(
    'a Pod that another rule refuses first is no answer, and the next namespace is tried',
    FULL_ONLY,
    async () => {
      const { api, send, verdicts } = fleet.one
      const limits = '/api/v1/namespaces/default/limitranges'
      const spec = { limits: [{ type: 'Pod', min: { cpu: '1' } }] }
      await api('POST', limits, { metadata: { name: 'strict' }, spec })
      onTestFinished(async () => void (await send('DELETE', `${limits}/strict`)))
      await expect.poll(async () => (await verdicts()).signed).toContain('minimum cpu')
      await install()
      const only = { key: 'kubernetes.io/metadata.name', operator: 'In', values: ['default'] }
      fleet.write({ webhooks: { namespaceSelector: { matchExpressions: [only] } } })
      expect((await fleet.sync()).error).toMatch(
        DRY_RUN_SAYS.refusedEarlier('validate', 'minimum cpu'),
      )
    },
  )

  test(
    'beside a verifier that refuses the Pod, a namespace that it skips is tried, and then an image that runs',
    FULL_ONLY,
    async () => {
      const { api, send } = fleet.one
      const running = fleet.images.signed.tag
      const leaveOut = (values: string[]) => ({
        matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'NotIn', values }],
      })
      const names = ['a', 'b', 'c', 'd', 'e', 'f', 'verifier']
      for (const name of names) await api('POST', '/api/v1/namespaces', { metadata: { name } })
      onTestFinished(async () => {
        for (const name of names) await send('DELETE', `/api/v1/namespaces/${name}`)
      })
      const neighbours = await startNeighbours(workspace, fleet.tls, api)
      await neighbours.denyPods(
        leaveOut(['verifier']),
        ({ spec }) => !spec.containers![0]!.image.startsWith(running),
      )
      await install()
      const status = await fleet.project.shell('countersign status --cluster one -o json')
      expect(JSON.parse(status.stdout).clusters[0].dryRun).toBe('answered')

      // As `clusters add` proposes it.
      fleet.write({ webhooks: { namespaceSelector: leaveOut(['verifier']) } })
      expect(await fleet.sync()).toMatchObject({
        error: expect.stringMatching(DRY_RUN_SAYS.letItPass('neighbour-0.example.com')),
        rollback: 'done',
      })
      const created = JSON.parse(await api('POST', '/api/v1/namespaces/f/pods', pod(running)))
      const path = `/api/v1/namespaces/f/pods/${created.metadata.name}`
      onTestFinished(async () => void (await send('DELETE', `${path}?gracePeriodSeconds=0`)))
      await api('PATCH', `${path}/status`, { status: { phase: 'Running' } })
      const role = '/apis/rbac.authorization.k8s.io/v1/clusterroles/sync'
      const listPods = { apiGroups: [''], resources: ['pods'], verbs: ['list'] }
      await api('PATCH', role, { rules: [...SYNC_RULES, listPods] })
      onTestFinished(async () => void (await api('PATCH', role, { rules: SYNC_RULES })))
      await install()
    },
  )

  test(
    'the Pod may pass in any one namespace, although no selector of the verifier shows which',
    FULL_ONLY,
    async () => {
      const { api, send } = fleet.one
      const names = Array.from({ length: 30 }, (_, at) => `team-${at + 10}`)
      for (const name of names) await api('POST', '/api/v1/namespaces', { metadata: { name } })
      onTestFinished(async () => {
        for (const name of names) await send('DELETE', `/api/v1/namespaces/${name}`)
      })
      let open = ''
      const neighbours = await startNeighbours(workspace, fleet.tls, api)
      await neighbours.denyPods({}, ({ metadata }) => metadata.namespace !== open)
      fleet.write()
      expect((await fleet.sync()).error).toMatch(DRY_RUN_SAYS.letItPassInDefault)

      open = 'team-37'
      await install()
      const status = await fleet.project.shell('countersign status --cluster one -o json')
      expect(JSON.parse(status.stdout).clusters[0].dryRun).toBe('answered')

      open = 'default'
      const tried = new Set<string>()
      fleet.write({ webhooks: { forceIgnore: true } })
      const synced = await fleet.sync({}, ({ method, path }) => {
        if (method === 'POST' && path.includes('/pods')) tried.add(path.split('/')[4]!)
      })
      expect([synced.tested, ...tried]).toEqual([true, 'default'])
    },
  )

  test(
    'a sync that is cut off after any write leaves right verdicts, and the next one finishes',
    FULL_ONLY,
    async () => {
      await fleet.applyByHand()
      const once = policy('once', {
        matchConstraints: matching(['replicationcontrollers'], ['CREATE']),
      })
      fleet.write({
        webhooks: { companion: true, baseName: 'example.org' },
        policies: [policy('renamed', ownWebhooks('renamed')), once],
      })
      const cutOff = async () => {
        const stop = new AbortController()
        const result = await fleet.sync({ signal: stop.signal }, (request) => {
          if (isWrite(request)) stop.abort()
        })
        expect(await fleet.one.verdicts()).toEqual(RIGHT)
        return result.status
      }
      const runs = async () => {
        let count = 0
        while ((await cutOff()) === 'failed' && count < 20) count++
        return count
      }
      expect(await runs()).toBe(6)
      fleet.write({ webhooks: { baseName: 'example.org' } })
      expect(await runs()).toBe(5)
      expect(await names()).toEqual(['mutate.example.org', 'validate.example.org'])
    },
  )

  testHandOver(() => fleet)

  test(
    'what kubectl applied is replaced, and kubectl can replace what sync applied',
    FULL_ONLY,
    async () => {
      const conditional = policy('signed', ownWebhooks('signed'))
      fleet.write({ policies: [conditional, policy('old')] })
      await fleet.applyByHand()
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
      fleet.write({
        policies: [policy('signed', { webhookConfiguration: { timeoutSeconds: 20 } })],
      })
      expect(await fleet.sync({ token: undefined })).toMatchObject({ status: 'synced' })
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
      await fleet.applyByHand('--force-ignore')
      expect((await webhooks()).flat().map((each) => each?.failurePolicy)).toEqual([
        'Ignore',
        'Ignore',
      ])
      expect((await fleet.sync()).error).toContain(SYNC_SAYS.keepChoice('forceIgnore', 'true'))
    },
  )

  test(
    'choices of flags stop a sync until the config keeps or undoes them',
    FULL_ONLY,
    async () => {
      await fleet.applyByHand(
        '--force-ignore --companion --base-name kyverno.svc --no-safe-selectors',
      )
      const before = await fleet.one.objects()
      const { error } = await fleet.sync()
      expect(error?.match(new RegExp(SYNC_SAYS.keepChoice('\\w+', '\\S+'), 'g'))).toEqual([
        SYNC_SAYS.keepChoice('baseName', 'kyverno.svc'),
        SYNC_SAYS.keepChoice('forceIgnore', 'true'),
        SYNC_SAYS.keepChoice('companion', 'true'),
        SYNC_SAYS.keepChoice('safeSelectors', 'false'),
      ])
      fleet.write({
        webhooks: {
          baseName: 'kyverno.svc',
          forceIgnore: true,
          companion: true,
          safeSelectors: false,
        },
      })
      expect(await fleet.sync()).toMatchObject({ status: 'unchanged', tested: true })
      expect(await fleet.one.objects()).toEqual(before)
      fleet.write({
        webhooks: {
          baseName: 'countersign.dev',
          forceIgnore: false,
          companion: false,
          safeSelectors: true,
        },
      })
      await install()
      expect(await names()).toEqual(['mutate.countersign.dev', 'validate.countersign.dev'])
    },
  )

  test(
    "a platform's selectors are no drift and outlast a write, unlike anybody else's",
    FULL_ONLY,
    async () => {
      await install()
      const aks = { key: 'kubernetes.azure.com/managedby', operator: 'NotIn', values: ['aks'] }
      await addTerm(VALIDATING, aks)
      expect(await fleet.sync()).toMatchObject({ status: 'unchanged', tested: true })
      await addTerm(VALIDATING, { key: 'team', operator: 'DoesNotExist' })
      // The platform also writes between our reading and our writing.
      fleet.write({ one: SLOWER })
      const meanwhile = once(
        ({ path }) => path.includes('mutating'),
        () => addTerm(MUTATING, aks),
      )
      expect(await fleet.sync({}, meanwhile)).toMatchObject({ status: 'synced' })
      for (const each of (await webhooks()).flat())
        expect(each?.namespaceSelector).toEqual({
          matchExpressions: [expect.anything(), expect.anything(), aks],
        })
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
    },
  )

  testVariants([
    ['created', false],
    ['changed', true],
  ])(
    'of two syncs at once, the later write fails where the other has %s the object',
    async (_, isInstalled) => {
      if (isInstalled) await install()
      fleet.write({ one: SLOWER })
      const other = once(
        ({ path }) => path.includes('mutating'),
        () => {
          fleet.write({ one: { timeouts: { mutateSeconds: 28 } } })
          return install()
        },
      )
      expect(await fleet.sync({}, other)).toMatchObject({
        rollback: 'skipped',
        error: expect.stringContaining(SYNC_SAYS.otherSync),
      })
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
    },
  )

  test("putting back does not overwrite somebody's newer write", FULL_ONLY, async () => {
    await install()
    fleet.write({ webhooks: BROKEN })
    const edit = once(
      ({ path }) => path.includes('/pods'),
      () => setTimeoutByHand(VALIDATING),
    )
    expect(await fleet.sync({}, edit)).toMatchObject({ rollback: 'skipped' })
    expect((await webhooks())[1]).toMatchObject([{ timeoutSeconds: 17 }])
  })

  test("a configuration of our name that is somebody else's is not touched", async () => {
    await fleet.one.api('POST', `${ADMISSION}/validatingwebhookconfigurations`, {
      metadata: { name: 'validate.countersign.dev' },
    })
    const before = await fleet.one.objects()
    expect((await fleet.sync()).error).toMatch(SYNC_SAYS.notOurs)
    const removal = await fleet.project.shell('countersign sync --cluster one --remove')
    expect(removal.stdout).toMatch(SYNC_SAYS.notOurs)
    expect(await fleet.one.objects()).toEqual(before)
  })

  test('a token is needed at first, drifts once superseded, and is not taken back by the controller', async () => {
    expect((await fleet.sync({ token: undefined })).error).toMatch(TOKEN_SAYS.needed)
    await install()
    fleet.write({ one: { tokens: [TOKENS.one, TOKENS.rotated].map(hashOf) } })
    expect(await fleet.sync({ token: undefined, mode: 'check' })).toMatchObject({ status: 'drift' })
    const rotated = await fleet.sync({ token: TOKENS.rotated })
    expect(JSON.stringify(rotated)).toMatch(/"synced".*<old-token>.*<token>/)
    expect(JSON.stringify(rotated)).not.toMatch(ANY_TOKEN)
    const lagging = { token: TOKENS.one, isController: true }
    expect(await fleet.sync(lagging)).toMatchObject({ status: 'unchanged' })
    fleet.write()
    expect((await fleet.sync({ token: undefined })).error).toMatch(TOKEN_SAYS.appliedIsRevoked)
  })

  test(
    'a token from applied webhooks is sent to the configured endpoint, not to theirs',
    FULL_ONLY,
    async () => {
      await install()
      const elsewhere = `${fleet.functions.url}/elsewhere/v1/one/${TOKENS.one}/ivpol/validate/signed`
      await patch(VALIDATING, {
        op: 'replace',
        path: '/webhooks/0/clientConfig/url',
        value: elsewhere,
      })
      expect(await fleet.sync({ token: undefined })).toMatchObject({ status: 'synced' })
      expect(fleet.functions.calls.filter(({ path }) => path.includes('elsewhere'))).toEqual([])
    },
  )

  test('nothing is written while the deployment is down, or lacks a policy under deny', async () => {
    const down = await fleet.functions.while({ mutate: 'down' }, () => fleet.sync())
    expect(down).toMatchObject({
      status: 'failed',
      functions: 'down',
      error: expect.stringMatching(/\bmutate\b.* https:/),
    })
    const policies = [policy('signed'), policy('new')]
    // The deployed setting decides, although the local config says `evaluate`.
    await fleet.deploy({ staleWebhooks: 'deny' })
    fleet.write({ policies })
    const refused = await fleet.sync()
    await fleet.deploy()
    const namesNew = expect.stringMatching(/^[^:]*: new; /)
    expect(refused).toMatchObject({
      status: 'failed',
      functions: 'other-policies',
      error: namesNew,
    })
    expect(await names()).toEqual([])
    fleet.write({ policies })
    expect(await fleet.sync()).toMatchObject({
      status: 'synced',
      functions: 'other-policies',
      warnings: [namesNew],
    })
  })

  test('a paused cluster is left alone on request, and stays paused after a sync', async () => {
    await install()
    const annotations = { 'countersign.dev/paused': 'incident 7' }
    await fleet.one.api('PATCH', VALIDATING, { metadata: { annotations } })
    fleet.write({ one: SLOWER })
    expect(await fleet.sync({ isController: true })).toMatchObject({ status: 'paused' })
    expect(await fleet.sync({ caBundle: undefined })).toMatchObject({
      status: 'synced',
      paused: true,
    })
    expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged', paused: true })
  })

  describe('with replacements', () => {
    const one = { replacements: {} }
    const RBAC = '/apis/rbac.authorization.k8s.io/v1'
    const toPath = ({ kind }: JsonObject) => `${RBAC}/${String(kind).toLowerCase()}s`
    const toFate = ({ code, text }: { code: number; text: string }) =>
      code < 300 ? 'skipped' : text.includes('failed calling webhook') ? 'sent' : text

    test('pinning moves last and back, with right verdicts after every write', async () => {
      await install()
      const move = async (files: Files) => {
        const seen: object[] = []
        fleet.write(files)
        await fleet.sync({}, async (request) => {
          if (isWrite(request)) seen.push(await fleet.one.verdicts())
        })
        expect(seen).toEqual([RIGHT, RIGHT, RIGHT])
        expect(await fleet.sync({ mode: 'check' })).toMatchObject({ changes: [] })
        return names()
      }
      expect(await move({ one })).toContain('zzz.mutate.countersign.dev')
      expect(await move({})).toEqual(['mutate.countersign.dev', 'validate.countersign.dev'])
    })

    test(
      'a Pod webhook that sorts later takes the condition out, and status agrees',
      FULL_ONLY,
      async () => {
        fleet.write({ one })
        await fleet.applyByHand()
        const rules = [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ]
        await fleet.one.api('POST', `${ADMISSION}/mutatingwebhookconfigurations`, {
          metadata: { name: 'zzzz' },
          webhooks: [
            {
              name: 'inject.example.com',
              clientConfig: { service: { namespace: 'default', name: 'nowhere' } },
              rules,
              namespaceSelector: { matchLabels: { inject: 'yes' } },
              sideEffects: 'None',
              admissionReviewVersions: ['v1'],
            },
          ],
        })
        const why = expect.stringContaining(SYNC_SAYS.staysUnpinned('inject.example.com', 'zzzz'))
        expect((await fleet.sync()).warnings).toContainEqual(why)
        expect(JSON.stringify(await webhooks())).not.toContain('not-listed')
        const { stdout } = await fleet.project.shell('countersign status --cluster one -o json')
        expect(JSON.parse(stdout).clusters[0]).toMatchObject({
          webhooks: 'current',
          problems: expect.arrayContaining([expect.objectContaining({ message: why })]),
        })
      },
    )

    // Mutate is called first, so a policy that pins nothing shows the condition of validate.
    testVariants(['validate', 'mutate'])(
      'the conditions of %s skip what they do in the model',
      async (phase) => {
        const { send, api } = fleet.one
        const PODS = '/api/v1/namespaces/default/pods'
        await api('POST', PODS, STORED)
        const signed = policy('signed', {
          matchImageReferences: [{ glob: '*' }],
          validationConfigurations: { mutateDigest: phase === 'mutate' },
          matchConditions: [{ name: 'named', expression: "object.metadata.name != '' // never" }],
        })
        const roles = validatingPolicy({ name: 'roles' }, ['true', 'never fails'], {}, RBAC_RULE)
        fleet.write({ one, policies: [signed, roles], webhooks: BROKEN })
        await fleet.applyByHand()
        onTestFinished(async () => {
          await fleet.one.clear()
          await expect
            .poll(
              async () =>
                (await send('PATCH', `${PODS}/web`, { metadata: { finalizers: null } })).code,
            )
            .toBe(200)
          await send('DELETE', `${PODS}/web`)
          for (const each of list) await send('DELETE', `${toPath(each)}/${VERIFIED_ROLE}`)
        })
        const hash = /resource\('(\w+)'\)/.exec(JSON.stringify(await webhooks()))![1]!
        const list = [listingRole(hash, Date.now()), listingBinding()]
        const create = async (pod: JsonObject) => {
          const path = `/api/v1/namespaces/${stringAt(pod, 'metadata', 'namespace')}/pods?dryRun=All`
          return toFate(await send('POST', path, withMetadata(pod, { name: 'new' })))
        }
        const write = async (object: JsonObject) =>
          toFate(await send('POST', `${toPath(object)}?dryRun=All`, object))
        const update = async (patch: JsonObject) =>
          toFate(await send('PATCH', `${PODS}/web?dryRun=All`, patch))
        const compare = async (rows: typeof CREATIONS, ask: typeof create) => {
          const found: string[][] = []
          for (const [title, object] of rows) found.push([title, await ask(object)])
          expect(found).toEqual(rows.map(([title, , fate]) => [title, fate]))
        }
        await expect.poll(() => create(ownedPod())).toBe('sent')
        await compare(RBAC_WRITES, write)
        for (const each of list) await api('POST', toPath(each), each)
        await expect.poll(() => create(ownedPod())).toBe('skipped')
        await compare(KNOWN_CREATIONS, create)
        await compare(UPDATES, update)
        expect(toFate(await send('DELETE', `${toPath(list[1]!)}/${VERIFIED_ROLE}`))).toBe('skipped')
        await expect.poll(() => create(ownedPod())).toBe('sent')
      },
    )
  })

  describe('with ValidatingPolicies', FULL_ONLY, () => {
    const PODS = '/api/v1/namespaces/default/pods'
    const writeAll = (one = {}) =>
      fleet.write({ policies: [policy('signed'), ...VALIDATING_POLICIES], one })
    const describeAnswer = (refusal: string | undefined, warnings: readonly string[]) =>
      refusal ?? ['admitted', ...warnings].join(': ')

    async function ask(method: string, path: string, body?: object): Promise<string> {
      const { code, text, warnings } = await fleet.one.send(method, path, body)
      return describeAnswer(code < 300 ? undefined : JSON.parse(text).message, warnings)
    }

    function create(object: KubeObject): Promise<string> {
      const { apiVersion, kind, metadata } = object
      const { namespace } = metadata as { namespace?: string }
      const group = kind === 'Pod' ? '/api' : '/apis'
      const path = `${group}/${apiVersion}/namespaces/${namespace}/${kind.toLowerCase()}s`
      return ask('POST', `${path}?dryRun=All`, object)
    }

    async function simulate(objects: readonly object[], flags: string): Promise<string[]> {
      workspace.write('sent.json', { apiVersion: 'v1', kind: 'List', items: objects })
      const line = `countersign simulate -f sent.json --no-controllers -o json ${flags}`
      const { stdout, stderr } = await fleet.project.shell(line)
      expect(stderr).toBe('')
      const requests: { verdict: string; status: { message: string }; warnings: string[] }[] =
        JSON.parse(stdout).requests
      return requests.map(({ verdict, status, warnings }) =>
        describeAnswer(verdict === 'admitted' ? undefined : status.message, warnings),
      )
    }

    beforeAll(async () => {
      writeAll()
      await fleet.project.deploy()
    })
    afterAll(() => fleet.deploy())

    test('the API server and simulate give the verdicts of the built functions', async () => {
      const { api, audit } = fleet.one
      const { signed, unsigned } = fleet.images
      const namespaces = [
        { name: 'team' },
        { name: 'broken', labels: { 'countersign.dev/break-glass': 'yes' } },
      ].map((metadata) => ({ apiVersion: 'v1', kind: 'Namespace', metadata }))
      for (const each of namespaces) await api('POST', '/api/v1/namespaces', each)
      workspace.write('namespaces.json', { apiVersion: 'v1', kind: 'List', items: namespaces })
      const labels = { denied: 'yes', kept: 'yes' }
      const old = pod(signed.tag, { name: 'old', labels, finalizers: ['example.com/hold'] })
      await api('POST', PODS, old)
      writeAll()
      expect(await fleet.sync()).toMatchObject({ status: 'synced', tested: true, warnings: [] })

      const creations = listCreations(signed.tag, unsigned.tag)
      const objects = creations.map(([object]) => object)
      const answers = await Promise.all(objects.map(create))
      expect(answers).toEqual(creations.map(([, said]) => expect.stringMatching(said)))
      expect(await simulate(objects, 'namespaces.json')).toEqual(answers)
      await expect
        .poll(() => JSON.stringify(audit().find(({ objectRef }) => objectRef?.name === 'audited')))
        .toContain('has audited')

      const patches = [{ labels: { more: 'yes' } }, { finalizers: null }].map((metadata) => ({
        metadata,
      }))
      const changes = [await ask('DELETE', `${PODS}/old`)]
      const simulated = await simulate([old], '--operation DELETE')
      for (const each of patches) {
        changes.push(await ask('PATCH', `${PODS}/old`, each))
        const flags = `--patch-type merge --patch '${JSON.stringify(each)}'`
        simulated.push(...(await simulate([old], flags)))
      }
      expect(changes).toEqual([
        expect.stringMatching(/Policy keeps failed: is kept$/),
        expect.stringMatching(/Policy signed failed: has denied$/),
        'admitted',
      ])
      expect(simulated).toEqual(changes)
    })

    test.each([
      ['before it writes', {}, `^${DRY_RUN_SAYS.notServed('/vpol/validate')}`],
      [
        'by the Pod, if only the API server may call',
        { bearer: [hashOf(TOKENS.two)], webhooks: { caFile: 'ca.pem', forceIgnore: true } },
        DRY_RUN_SAYS.validatingUnanswered,
      ],
    ])('a gateway without their routes is noticed %s', async (_, one, error) => {
      writeAll(one)
      const result = await fleet.functions.while({ validate: 'unrouted' }, () => fleet.sync())
      expect([result.error, await names()]).toEqual([expect.stringMatching(error), []])
    })

    test('without image policies the mutating configuration goes, and a risk is named', async () => {
      writeAll()
      await install()
      const spaces = validatingPolicy(
        { name: 'spaces' },
        ['true', 'never fails'],
        {},
        { resources: ['namespaces'] },
      )
      fleet.write({ policies: [...VALIDATING_POLICIES, spaces] })
      expect(await fleet.sync()).toMatchObject({
        status: 'synced',
        tested: true,
        warnings: expect.arrayContaining([expect.stringMatching(SYNC_SAYS.locksOut('spaces'))]),
      })
      expect(await names()).toEqual(['validate.countersign.dev'])
      expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
      // The label that exempts a namespace can be set while the functions are down.
      const label = (labels: object) =>
        fleet.functions.while({ validate: 'down' }, () =>
          ask('PATCH', '/api/v1/namespaces/default?dryRun=All', { metadata: { labels } }),
        )
      expect(await label({ other: 'yes' })).toContain('failed calling webhook')
      expect(await label({ 'countersign.dev/break-glass': 'yes' })).toBe('admitted')
    })
  })

  test(
    'a verified list is written only when it changes, never created, and removed',
    FULL_ONLY,
    async () => {
      const { one, images } = fleet
      const rbac = '/apis/rbac.authorization.k8s.io/v1'
      const role = `${rbac}/clusterroles/countersign-verified`
      const read = async () => JSON.parse(await one.api('GET', role))
      const items = Object.values(createList('one'))
      const setUp = () => one.kubectl('apply -f -', { apiVersion: 'v1', kind: 'List', items })
      const image = images.signed.pinned
      await one.kubectl(`create deployment listed --image=${image}`)
      // Only a login that may create roles could create this one by an update.
      await one.kubectl('create clusterrolebinding admin --clusterrole=cluster-admin --user=sync')
      onTestFinished(
        async () => void (await one.kubectl('delete deployment/listed clusterrolebinding/admin')),
      )
      const tokens = [TOKENS.one, TOKENS.rotated].map(hashOf)
      fleet.write({ one: { tokens, replacements: { validHours: 24 } } })
      await setUp()

      const entry = {
        name: 'default 1=other:1 0= 0=',
        workloads: [],
        verdict: { status: 'pass' },
      } as const
      const { replacements } = await fleet.sync({
        token: TOKENS.rotated,
        refresher: {
          version: packageVersion(),
          now: Date.now,
          async verify(lists) {
            await one.send('DELETE', role)
            return {
              entries: lists.map(({ hash }) => ({ hash, ...entry })),
              isComplete: true,
              gaps: [],
            }
          },
        },
      })
      expect(replacements?.errors).toEqual([expect.stringContaining(SYNC_SAYS.listMissing)])
      expect((await one.send('GET', role)).code).toBe(404)

      await setUp()
      await one.api('PATCH', role, { aggregationRule: { clusterRoleSelectors: [{}] } })
      const first = await command('--refresh-only -o json')
      const warnings = expect.arrayContaining([expect.stringContaining('aggregationRule')])
      expect([first.code, JSON.parse(first.stdout).clusters[0]]).toMatchObject([
        0,
        {
          cluster: 'one',
          status: 'synced',
          replacements: { entries: 1, until: expect.any(String), warnings },
        },
      ])
      const stored = await read()
      expect(stored.aggregationRule).toBeUndefined()
      expect(stored.rules).toMatchObject([{ resourceNames: [`default 1=${image} 0= 0=`] }])
      const [second] = JSON.parse((await command('--refresh-only -o json')).stdout).clusters
      // Only a new hour is a reason to write.
      const isSameHour = first.stdout.includes(second.replacements.until)
      expect((await read()).metadata.resourceVersion === stored.metadata.resourceVersion).toBe(
        isSameHour,
      )

      const [removal] = JSON.parse(
        (await command('--cluster one --remove -o json')).stdout,
      ).clusters
      expect([removal.status, ...removal.changes.slice(-2)]).toEqual([
        'synced',
        { action: 'delete', kind: 'ClusterRoleBinding', name: 'countersign-verified' },
        { action: 'delete', kind: 'ClusterRole', name: 'countersign-verified' },
      ])
      expect((await one.send('GET', role)).code).toBe(404)
    },
  )
})
