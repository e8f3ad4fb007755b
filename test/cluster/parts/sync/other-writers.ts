import { expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { ownWebhooks } from '../policies.ts'
import { ADMISSION, type Observer } from '../sync.ts'
import {
  BROKEN,
  fleet,
  install,
  names,
  patch,
  policy,
  SLOWER,
  setTimeoutByHand,
  VALIDATING,
  webhooks,
} from './setup.ts'

const MUTATING = `${ADMISSION}/mutatingwebhookconfigurations/mutate.countersign.dev`

const addTerm = (path: string, value: object) =>
  patch(path, { op: 'add', path: '/webhooks/0/namespaceSelector/matchExpressions/-', value })

/** Calls `work` after the first request that `when` picks. */
function once(when: (request: Parameters<Observer>[0]) => boolean, work: () => Promise<unknown>) {
  let isDone = false
  return async (request: Parameters<Observer>[0]) => {
    if (isDone || !when(request)) return
    isDone = true
    await work()
  }
}

/** A sync beside kubectl, a platform, a person or another sync that writes the same webhooks. */
export function testOtherWriters(): void {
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
}
