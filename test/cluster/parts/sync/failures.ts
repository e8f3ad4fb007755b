import { expect, onTestFinished, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { trustingFetch } from '#functions/adapters/network-node.ts'
import { SYNC_RULES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { testVariants } from '#test/runner/variants.ts'
import { DRY_RUN_SAYS, SYNC_SAYS } from '#test/sentences/sync.ts'
import { ADMISSION } from '../sync.ts'
import {
  ANY_TOKEN,
  BROKEN,
  command,
  fleet,
  install,
  names,
  policy,
  RIGHT,
  SLOWER,
  webhooks,
} from './setup.ts'

/** What a sync puts back and says when a cluster, a write or its dry-run Pod fails. */
export function testFailures(): void {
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
}
