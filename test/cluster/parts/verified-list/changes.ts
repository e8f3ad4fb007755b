import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { MAX_FILTERED_IMAGES } from '#shared/tools/webhook/verified-list/filter/fit.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import type { KubeObject, Metadata } from '../objects.ts'
import { exception, matching, trusting } from '../policies.ts'
import type { Setup } from '../project.ts'
import { stage } from '../suite.ts'
import { validatingPolicy } from '../validating.ts'
import type { Running } from '../workspace.ts'
import { follow } from './guide.ts'
import { container, hardened, NAMESPACE, owned } from './objects.ts'
import { BULK, DOWN, ON, shop } from './shop.ts'
import { completeJob, create, letCronJobFallDue, pushed } from './workloads.ts'

const BOTH = ['mutate', 'validate']
const STRICT = { tier: 'strict' }

/** A policy on Pods for the shop's key. Unlike that of `init`, it gets every update. */
function plain(spec: object = {}): object {
  return stage.policy('signed', { attestors: trusting({ kms: shop.kmsKey }), ...spec })
}

const release = ({ cluster, ...setup }: Partial<Setup>) =>
  shop.release({ ...setup, cluster: { ...ON, ...cluster } })

/** Creates a workload for the length of a test. */
async function deploy(object: KubeObject): Promise<void> {
  await create(object)
  const line = `delete ${object.kind} ${object.metadata.name} --cascade=foreground`
  onTestFinished(async () => void (await shop.ns.kubectl(line)))
}

async function labelShop(label: string): Promise<() => Promise<unknown>> {
  await shop.kubectl(`label namespace ${NAMESPACE} ${label}`)
  const remove = () => shop.kubectl(`label namespace ${NAMESPACE} ${label.replace(/=.*/, '-')}`)
  onTestFinished(async () => void (await remove()))
  return remove
}

/** What a refresh makes of other policies, keys and workloads. */
export function testChanges(): void {
  test('a disabled key empties the list, and the next good refresh fills it again', async () => {
    shop.key.state = 'Disabled'
    await shop.refresh().finally(() => {
      shop.key.state = 'Enabled'
    })
    expect(await shop.readEntries()).toBe('')
    expect(await shop.refresh()).toMatchObject({ code: 0 })
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual([])
  })

  test('an older refresh does not bring back what a newer one has revoked', async () => {
    const [first, second] = [await shop.push('first'), await shop.push('second')]
    await deploy(hardened('CronJob', first.tag, { name: 'first' }))
    await shop.refresh()
    await deploy(hardened('CronJob', second.tag, { name: 'second' }))
    // A refresh sends its dry-run Pod after it has verified, and before it writes.
    let older: Running | undefined
    let isStopped = false
    await stage.neighbours.mutatePods('default', () => {
      isStopped ||= older?.child.kill('SIGSTOP') === true
      return []
    })
    older = shop.startRefresh()
    await expect.poll(() => isStopped).toBe(true)
    await shop.deleteSignature(first)
    expect(await shop.refresh()).toMatchObject({ added: 1, removed: 1 })
    older.child.kill('SIGCONT')
    expect(await older.ended).toMatchObject({ code: 0 })
    expect(await shop.readEntries()).not.toContain(first.pinned)
    expect(await shop.readEntries()).toContain(second.pinned)
  })

  test('past its size, the list keeps what it had, and what it leaves out is named and needs the functions', async () => {
    const bulk = await stage.namespace(BULK)
    onTestFinished(async () => void (await bulk.kubectl('delete cronjobs --all --wait=false')))
    // No policy covers these images, so they pass without a registry.
    const listContainers = (name: string) =>
      Array.from({ length: 60 }, (_, at) =>
        container(`app-${at}`, `other.example.com/${name}/${'a'.repeat(200)}:${'1'.repeat(120)}`),
      )
    const names = Array.from({ length: 52 }, (_, at) => `job-${at}`)
    for (const name of names)
      await create(
        hardened('CronJob', '', { name }, { podSpec: { containers: listContainers(name) } }),
        bulk,
      )
    const { code, leftOut } = await shop.refresh()
    const left = names.filter((name) => JSON.stringify(leftOut).includes(`CronJob/${name}"`))
    expect([code, left.length > 0]).toEqual([1, true])
    const { length } = JSON.stringify(await shop.readRules())
    expect(length).toSatisfy((bytes: number) => bytes > 950_000 && bytes <= 1_000_000)
    const findNeeded = (name: string) =>
      shop.findNeeded(owned('', {}, { containers: listContainers(name) }), { namespace: BULK })
    expect(await findNeeded(left[0]!)).toEqual(BOTH)
    expect(await findNeeded(names.find((name) => !left.includes(name))!)).toEqual([])
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual([])
  })

  test('what got in under break-glass is not listed', async () => {
    const close = await labelShop('countersign.dev/break-glass=true')
    await expect.poll(() => shop.tryPod(owned(pushed.unsigned.pinned))).toBe('admitted')
    await deploy(hardened('ReplicaSet', pushed.unsigned.pinned, { name: 'hotfix' }))
    await shop.refresh()
    await close()
    await expect
      .poll(() => shop.tryPod(owned(pushed.unsigned.pinned)))
      .toContain(`failed: ${ADMISSION_SAYS.notSignedBy('')}`)
    expect(await shop.readEntries()).not.toContain(pushed.unsigned.pinned)
  })

  test('an exception counts in both phases until it ends, with the most patterns and images', async () => {
    const { host } = stage.registry
    const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString()
    const teams = Array.from({ length: 200 }, (_, at) => `${host}/team-${at}/*`)
    const policies = [
      plain(),
      exception('ended', { images: [`${host}/shop/*`], expiresAt: inHours(-1) }),
      exception('teams', { images: teams, expiresAt: inHours(1) }),
    ]
    await release({ policies })
    onTestFinished(() => release({}))
    const image = `${host}/team-0/`.padEnd(253, 'a').concat(':1')
    const initContainers = Array.from({ length: MAX_FILTERED_IMAGES - 1 }, (_, at) =>
      container(`agent-${at}`, image),
    )
    expect(await shop.findNeeded(owned(pushed.web.pinned, {}, { initContainers }))).toEqual([])
    // A signed tag under the ended exception is pinned again, and is then listed.
    expect(await shop.findNeeded(owned(pushed.web.tag))).toEqual(['mutate'])
    const backdated = { creationTimestamp: inHours(-2).replace(/\.\d+/, '') } as Metadata
    expect(await shop.tryPod(owned(pushed.unsigned.pinned, backdated))).toContain('signed failed')
  })

  describe('under other policies', () => {
    afterAll(() => release({}))

    const isHotfix = "object.metadata.?labels.?app.orValue('') == 'hotfix'"
    const excepted = (spec: object) => ({ policies: [plain(), exception('hotfix', spec)] })

    // biome-ignore format: one row per line
    test.each<[string, () => Partial<Setup>]>([
      ['an exception for a label', () => excepted({ matchConditions: [{ name: 'hotfix', expression: isHotfix }] })],
      ['an exception for its image', () => excepted({ images: [pushed.unsigned.pinned] })],
      ['audit mode', () => ({ cluster: { mode: 'audit' } })],
      ['an object selector', () => ({ policies: [plain({ matchConstraints: { ...matching(['pods']), objectSelector: { matchLabels: STRICT } } })] })],
      ['a match condition on a label', () => ({ policies: [plain({ matchConditions: [{ name: 'others', expression: `!(${isHotfix})` }] })] })],
      ['a validation that reads a label', () => ({ policies: [plain({ validationConfigurations: { required: false }, validations: [{ expression: `${isHotfix} || images.containers.all(image, verifyImageSignatures(image, [attestors.team]) > 0)` }] })] })],
    ])('an unsigned workload that runs thanks to %s is not listed', async (_, setup) => {
      await release(setup())
      const labels = { app: 'hotfix' }
      await deploy(hardened('ReplicaSet', pushed.unsigned.pinned, { name: 'hotfix', labels }))
      await expect.poll(() => shop.ns.images('Pod')).toContain(pushed.unsigned.pinned)
      expect((await shop.refresh()).errors).toEqual([])
      expect(await shop.readEntries()).not.toContain(pushed.unsigned.pinned)
    })

    test('with a policy that gets updates, a Job completes during an outage, and a new label needs the functions', async () => {
      await release({ policies: [plain()] })
      await stage.functions.while(DOWN, async () => {
        await letCronJobFallDue()
        await expect.poll(() => shop.ns.images('Pod')).toContain(pushed.report.pinned)
        expect(await shop.ns.refusal('label pod db tier=strict')).toContain(
          'failed calling webhook',
        )
        await completeJob()
      })
    })

    test('a namespace that gets a label is at once under the second policy', async () => {
      const matchConstraints = { ...matching(['pods']), namespaceSelector: { matchLabels: STRICT } }
      await release({ policies: [plain(), stage.policy('strict', { matchConstraints })] })
      expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual([])
      await labelShop('tier=strict')
      await expect
        .poll(() => shop.tryPod(owned(pushed.web.pinned)))
        .toContain('Policy strict failed')
    })

    test('a second policy on the same webhook has to pass too', async () => {
      await release({ policies: [plain(), stage.policy('strict')] })
      expect(await shop.tryPod(owned(pushed.web.pinned))).toContain('Policy strict failed')
    })

    test('a changed key counts from the next refresh, even if the sync never reaches the webhooks', async () => {
      await release({ policies: [plain()] })
      shop.write({ policies: [stage.policy('signed')], cluster: ON })
      await stage.project.deploy()
      expect(await shop.tryPod(owned(pushed.web.pinned))).toBe('admitted')
      await shop.refresh()
      expect(await shop.tryPod(owned(pushed.web.pinned))).toContain('Policy signed failed')
    })

    test('a ValidatingPolicy that reads the time still blocks, and status names it', async () => {
      const isOpen = "time.now() > timestamp('2020-01-01T00:00:00Z')"
      const hours = validatingPolicy({ name: 'office-hours' }, [isOpen, 'is closed'])
      await release({ policies: [shop.starter, hours] })
      expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual(['validate'])
      await follow('Replace other policies that block')
    })
  })
}
