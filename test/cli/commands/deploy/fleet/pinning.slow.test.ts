import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import type { Description } from '#shared/deployment/description.ts'
import { isPinned } from '#shared/image/pin.ts'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { requiring } from '#test/fakes/native-policies.ts'
import { storedNamespace, writePolicies } from '#test/fakes/running.ts'
import { podWith } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { admit, getImage, type Workload } from './cluster.ts'
import { toPolicies } from './files.ts'
import { type Fleet, openFleet } from './fleet.ts'
import {
  BANS_TAG,
  type Change,
  forImage,
  HAS_DIGEST,
  ROWS,
  tagOf,
  toDeny,
  toTrial,
  VERSION_AT_END,
  validating,
} from './pinning-rows.ts'
import { useRegistries, world } from './registries.ts'

useRegistries()

const NAMES = ['nightly', 'web']

/** Starts a cluster whose running Pod has what admission under `before` gives it. */
async function start(
  { before, native = [], image = 'both', isIdle }: Change,
  more: Partial<Workload> = {},
) {
  const workloads: Workload[] = [
    { name: 'web', image, ...(isIdle && { kind: 'at zero' }), ...more },
    { name: 'nightly', image, kind: 'CronJob', ...more },
  ]
  const fleet = await openFleet(before, { east: workloads })
  const east = Object.assign(fleet.clusters.east!, { native })
  const tag = getImage(workloads[0]!)
  const { object } = await admit(east, fleet.getServing().createApp(), podWith([tag]))
  workloads[0]!.isUnpinned = !listImages(object ?? {}).some(isPinned)
  return { fleet, tag }
}

/** The workloads for which an audit finds that a denying policy stops the next Pod. */
async function audit(fleet: Fleet, flags = '') {
  const { code, out, err } = await fleet.run(`audit -o json${flags}`)
  expect(out, err).not.toBe('')
  const { clusters, policies }: AuditReport = JSON.parse(out)
  const isOnTrial = (key?: string) =>
    policies.some((each) => each.key === key && !each.validationActions.includes('Deny'))
  const stopped = clusters[0]!.workloads.filter(({ findings }) =>
    findings.some(
      ({ type, policy, isNew, message }) =>
        type !== 'skip' &&
        isNew !== false &&
        !isOnTrial(policy) &&
        !message.includes('replace the Pod'),
    ),
  )
  return { code, out, stopped: stopped.map(({ name }) => name).sort() }
}

async function scan(fleet: Fleet, objects: readonly object[], flags = '') {
  const file = path.join(fleet.folder, 'manifests.json')
  const items = [storedNamespace('shop'), ...objects]
  await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  const { code, out, err } = await fleet.run(`scan ${file} -o json${flags}`)
  expect(out, err).not.toBe('')
  return { code, out }
}

const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })

const MAIN_ROWS = [0, 1, 7, 12]

testVariants(ROWS, (_, at) => MAIN_ROWS.includes(at))(
  'after %s, every command says as admission does that the Pod %s',
  async (...[, outcome, getChange, offline = 2]) => {
    const change = getChange()
    const { before, after, native = [], cause = '' } = change
    const { fleet, tag } = await start(change)
    const isAdmitted = outcome === 'runs' || outcome === 'runs again'
    const expectStopped = (
      about: string,
      found: { stopped: string[]; out: string },
      isStopped: boolean,
    ) => {
      expect.soft(found.stopped, `${about}: ${found.out}`).toEqual(isStopped ? NAMES : [])
      if (isStopped) expect.soft(found.out, about).toContain(cause)
    }
    const admitsAll = async (...replayed: Parameters<Fleet['replay']>) =>
      (await fleet.replay(...replayed)).length === 1 + NAMES.length
    expect(await admitsAll(), 'before').toBe(outcome === 'is denied' || outcome === 'runs')

    // A what-if cannot change the config.
    if (JSON.stringify(before.config) === JSON.stringify(after.config)) {
      const next = path.join(fleet.folder, 'next')
      await writePolicies(next, toPolicies(after))
      const found = await audit(fleet, ` --policies ${next}`)
      expectStopped('the what-if', found, outcome === 'is denied')
      expect.soft(found.code, 'the what-if').toBe(outcome === 'is denied' ? 1 : 0)
    }

    expect(await admitsAll(await fleet.edit(after), { east: {} }), 'after').toBe(isAdmitted)
    expectStopped('the audit', await audit(fleet), !isAdmitted)
    const inPlace = await audit(fleet, ` --policies ${path.join(fleet.folder, 'policies')}`)
    expectStopped('the what-if of edited files', inPlace, !isAdmitted)

    const manifests = [deployment(tag), ...native]
    const verified = await scan(fleet, manifests, ' --verify-images')
    expect.soft(verified.code, verified.out).toBe(isAdmitted ? 0 : 1)
    if (cause === DIGEST_SAYS.added) expect.soft(verified.out).toContain(`${cause} ${tag}`)
    world.registry.requests.length = 0
    const unverified = await scan(fleet, manifests)
    expect.soft([unverified.code, world.registry.requests], unverified.out).toEqual([offline, []])
    if (cause === DIGEST_SAYS.added) expect.soft(unverified.out).toContain(`${cause} ${tag}`)

    const { code, said } = await fleet.deploy()
    expect(code, said).toBe(outcome === 'is denied' ? 1 : 0)
    if (outcome === 'is denied')
      for (const text of ['CronJob shop/nightly', 'Deployment shop/web', cause])
        expect(said).toContain(text)
  },
)

testVariants<[string, (fleet: Fleet) => unknown, Partial<Workload>, number, string]>(
  [
    [
      'stops although it may not read the registry',
      () => undefined,
      { isLocked: true },
      1,
      DIGEST_SAYS.added,
    ],
    ["stops for an operator's Pod", () => undefined, { kind: 'Database' }, 1, 'Database shop/web'],
    [
      'says that it may not read the admission policies',
      (fleet) => {
        fleet.clusters.east!.refuse = (asked) =>
          asked.includes('admissionpolic') ? 403 : undefined
      },
      {},
      0,
      'ValidatingAdmissionPolicies, which may read image names, were not read',
    ],
  ],
  oneIn(3),
)('the check of deploy %s', async (_, prepare, more, code, said) => {
  const change = { ...toDeny(), native: requiring(VERSION_AT_END) }
  const { fleet } = await start(change, more)
  prepare(fleet)
  await fleet.edit(change.after)
  expect(await fleet.deploy()).toMatchObject({ code, said: expect.stringContaining(said) })
})

testVariants<[string, () => Change]>([
  ["the cluster's rule", () => ({ ...toTrial(), native: requiring(HAS_DIGEST) })],
  ['a ValidatingPolicy', () => toTrial([validating(HAS_DIGEST)])],
])(
  'an upgrade of functions whose trial pins is stopped if %s wants that digest',
  async (_, getChange) => {
    const change = getChange()
    const { fleet } = await start(change)
    const serving = fleet.getServing()
    const { invoke } = serving
    const next = await fleet.edit(change.after)
    // The serving functions pin, and describe the same policies as the new ones, with other settings.
    serving.invoke = async (kind, question) => {
      if (question.countersign !== 'trusted') return invoke(kind, question)
      const { description, ...rest } = (await next.invoke(kind, question)) as {
        description: Description
      }
      const clusters = description.clusters.map((each) => ({ ...each, settings: 'other' }))
      return { ...rest, description: { ...description, version: '0.10.0', clusters } }
    }
    const said = expect.stringContaining(DIGEST_SAYS.missing)
    expect(await fleet.deploy()).toMatchObject({ code: 1, said })
  },
)

test.each<[string, () => Change]>([
  ['a ban of its tag', () => toDeny([validating(BANS_TAG)])],
  [
    'a rule for digests beside its exempt tag',
    () => ({ ...toDeny([validating(HAS_DIGEST), forImage(tagOf('unsigned'))]), image: 'unsigned' }),
  ],
])('an upgrade is stopped if only the new functions deny a Pod by %s', async (_, getChange) => {
  const { after, image = 'both' } = getChange()
  const workloads: Workload[] = [
    { name: 'web', image },
    { name: 'db', image, kind: 'Database' },
  ]
  const fleet = await openFleet({ ...after, version: '0.10.0' }, { east: workloads })
  const serving = fleet.getServing()
  const { invoke } = serving
  // Those functions do not know which digests were added, so their rules see the pinned names.
  serving.invoke = (kind, question) =>
    invoke(kind, JSON.parse(JSON.stringify(question).replace('\\"added\\"', '\\"ignored\\"')))
  await fleet.edit({ ...after, version: '0.11.0' })
  const { code, said } = await fleet.deploy()
  expect([code, said]).toEqual([1, expect.stringContaining('Deployment shop/web')])
  expect(said).toContain('Database shop/db')
})

test('a policy goes back to a trial although the workloads cannot be listed', async () => {
  const change = { ...toTrial(), native: requiring("object.spec.containers.all(c, c.image != '')") }
  const { fleet } = await start(change)
  fleet.clusters.east!.refuse = (asked) => (asked.endsWith('/cronjobs') ? 403 : undefined)
  await fleet.edit(change.after)
  const said = expect.stringMatching(/warning: east: .*workloads could not be read/)
  expect(await fleet.deploy()).toMatchObject({ code: 0, said })
})

test('a scan blames the digest that a pinned workload hands on to its Pod', async () => {
  const { after } = toDeny([], '')
  const { fleet, tag } = await start({
    before: { ...after, config: { ...after.config, pin: 'workloads' } },
    after,
  })
  const { code, out } = await scan(
    fleet,
    [deployment(tag), ...requiring(VERSION_AT_END)],
    ' --verify-images',
  )
  expect([code, out]).toEqual([1, expect.stringContaining(`${DIGEST_SAYS.added} ${tag}`)])
})
