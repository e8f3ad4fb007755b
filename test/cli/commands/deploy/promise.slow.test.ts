// Changes a project at random, and holds `deploy` to its promise: after exit 0, every cluster that could
// call still can, and every workload that could get a Pod still can, before and after the next sync.
// Otherwise no traffic has moved. It may name an operator's Pod instead, if that cannot be predicted.
import { expect, onTestFinished } from 'vitest'
import { FAULTS } from '#test/fakes/lambda/service.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { Random } from '#test/generator/random.ts'
import { listSeeds } from '#test/runner/random.ts'
import { testVariants } from '#test/runner/variants.ts'
import type { Workload } from './fleet/cluster.ts'
import type { Files } from './fleet/files.ts'
import { type Fleet, openFleet } from './fleet/fleet.ts'
import { type ImageName, locked, useRegistries, world } from './fleet/registries.ts'

useRegistries()

const CLUSTERS = ['east', 'west']
const KINDS = ['Deployment', 'Database', 'CronJob', 'at zero'] as const

/** Most workloads are newer ones that no change of keys hurts, so a sample would seldom find the others. */
function drawWorkloads(random: Random, hasRare: boolean): Workload[] {
  const draw = (name: string, image: ImageName): Workload => ({
    name,
    image,
    kind: random.pick(KINDS),
    namespace: random.pick(['shop', 'tools']),
    isLocked: random.chance(0.4),
    labels: random.chance(0.7) ? { team: 'a' } : {},
  })
  const usual = ['a', 'b', 'c', 'd', 'e'].map(
    (name): Workload => ({ name, image: 'both', labels: { team: 'a' } }),
  )
  const rare = (['old', 'new', 'unsigned'] as const).filter(() => random.chance(0.85))
  return hasRare ? [...usual, ...rare.map((image) => draw(image, image))] : usual.slice(0, 1)
}

function drawFiles(random: Random): Files {
  const tokens = () => random.pick([['first'], ['first', 'next']])
  return {
    clusters: Object.fromEntries(CLUSTERS.map((name) => [name, { tokens: tokens() }])),
    exempt: random.chance(0.5) ? { unsigned: true } : {},
    rewrite: random.chance(0.3) ? 'cache' : undefined,
  }
}

/** Gives the files before and after it. `cluster` is the one that it is about. */
type Change = (files: Files, cluster: string, random: Random) => [before: Files, after: Files]

const withCluster = (files: Files, name: string, own: object | undefined): Files => {
  const { [name]: old, ...others } = files.clusters ?? {}
  return { ...files, clusters: own ? { ...others, [name]: { ...old, ...own } } : others }
}
const edit =
  (changes: Files): Change =>
  (files) => [files, { ...files, ...changes }]
const undo =
  (changes: Files): Change =>
  (files) => [{ ...files, ...changes }, files]
const TEAM = requireTeam('team', ['pods'], { spec: { validationActions: ['Deny'] } })
const IN_PROD = {
  ...TEAM.spec.matchConstraints,
  namespaceSelector: { matchLabels: { env: 'prod' } },
}

const CHANGES: Record<string, Change> = {
  'replaces a token': (files, name) => [files, withCluster(files, name, { tokens: ['next'] })],
  'adds a token': (files, name) => [
    withCluster(files, name, { tokens: ['first'] }),
    withCluster(files, name, { tokens: ['first', 'next'] }),
  ],
  'drops a cluster': (files, name) => [files, withCluster(files, name, undefined)],
  'ends the auditing of a cluster': (files, name) => [
    withCluster(files, name, { mode: 'audit' }),
    files,
  ],
  'removes a key': (files, _, random) => [
    files,
    { ...files, keys: [random.pick(['release', 'other'])] },
  ],
  'changes a password': edit({ env: { PASSWORD: 'wrong' } }),
  'loses the sealing key': edit({ env: { SEAL: '' } }),
  'ends a trial': undo({ action: 'Audit' }),
  'goes back to Audit': edit({ action: 'Audit' }),
  'adds a ValidatingPolicy': edit({ more: [TEAM] }),
  'adds a policy for labelled namespaces': edit({
    more: [{ ...TEAM, spec: { ...TEAM.spec, matchConstraints: IN_PROD } }],
  }),
  'removes an exception': (files) => [
    { ...files, exempt: { unsigned: true } },
    { ...files, exempt: {} },
  ],
  'adds an exception': (files) => [
    { ...files, exempt: {} },
    { ...files, exempt: { unsigned: true } },
  ],
  'mistypes a rewrite': edit({ rewrite: 'cahce' }),
  'adds a rewrite': (files) => [
    { ...files, rewrite: undefined },
    { ...files, rewrite: 'cache' },
  ],
}

/** These can deny nothing more, so no fault of a login may stop them. */
const EMERGENCIES = ['goes back to Audit', 'adds an exception', 'adds a token']

/** Each starts a fault, and says whether it lasts. */
const FAULTY: Record<string, (fleet: Fleet, cluster: string, random: Random) => boolean> = {
  'nothing fails': () => false,
  'a login has expired': ({ clusters }, name) => {
    clusters[name]!.refuse = () => 401
    return true
  },
  'a login may not list something': ({ clusters }, name, random) => {
    const resource = random.pick(['cronjobs', 'deployments', 'pods', 'webhookconfigurations'])
    clusters[name]!.refuse = (path) => (path.includes(resource) ? 403 : undefined)
    return true
  },
  'Lambda fails once': ({ account }, _, random) => {
    const fault = random.pick([
      FAULTS.internal,
      FAULTS.networkNotReady,
      FAULTS.throttled,
      FAULTS.lostResponse,
    ])
    const at = random.below(30)
    account.lambda.warmUpReadings = random.below(2)
    account.lambda.beforeCall = () => (account.lambda.calls.length === at + 1 ? fault : undefined)
    return false
  },
  'the serving version crashes once': (fleet, _, random) => {
    const serving = fleet.getServing()
    const { invoke } = serving
    let left = random.pick([0, random.below(40)])
    serving.invoke = (...call) =>
      left-- === 0 ? Promise.reject(new Error('crash')) : invoke(...call)
    return false
  },
  'a registry fails for a moment': (_, __, random) => {
    const registry = random.pick([world.registry, locked])
    onTestFinished(registry.failures.add({ kind: 'status', status: 403 }, { times: 2 }))
    return false
  },
}

/**
 * True if the functions lose their sealing key, or a registry that a running Pod pulls from. That stops
 * a deployment even if the only such Pod is unsigned, since its next, signed image would be denied too.
 */
function breaksSecret({ env }: Files, { clusters }: Fleet): boolean {
  const running = Object.values(clusters)
    .flatMap(({ workloads }) => workloads)
    .filter(({ kind }) => kind !== 'CronJob' && kind !== 'at zero')
  return env?.SEAL === '' || (env?.PASSWORD === 'wrong' && running.some(({ isLocked }) => isLocked))
}

/** The workloads, as `CLUSTER/NAME`, of which the output says that their next images are unknown. */
function listUnknown(said: string): string[] {
  const warnings = said.matchAll(/^warning: (.*): this deployment edits .* Pods of (.*) will get/gm)
  return [...warnings].flatMap(([, clusters, workloads]) =>
    [...workloads!.matchAll(/Database \w+\/(\w+)/g)].flatMap(([, name]) =>
      clusters!.split(', ').map((cluster) => `${cluster}/${name}`),
    ),
  )
}

/** A mistyped rewrite hurts only an operator's Pod, because the other workloads are exempt. */
const ONLY_OPERATOR = 712_154_968

const SEEDS = new Set([ONLY_OPERATOR, ...listSeeds(Object.keys(CHANGES).length * 3)])

const CASES = [...SEEDS].map((seed) => {
  const [changes, faults] = [Object.keys(CHANGES), Object.keys(FAULTY)]
  // Each change comes up equally often, with another fault each time.
  const fault = faults[(seed + Math.floor(seed / changes.length)) % faults.length]!
  return { seed, change: changes[seed % changes.length]!, fault }
})

testVariants(CASES, (_, at) => at < 3)(
  'a deployment $change while $fault (seed $seed)',
  async ({ seed, change, fault }) => {
    const random = new Random(seed)
    const cluster = random.pick(CLUSTERS)
    const [before, changed] = CHANGES[change]!(drawFiles(random), cluster, random)
    // A harmless edit often comes with the other one.
    const isAlone = random.chance(0.7)
    const after = isAlone
      ? changed
      : { ...changed, exempt: { ...changed.exempt, both: true as const } }
    const fleet = await openFleet(
      before,
      Object.fromEntries(
        CLUSTERS.map((name) => [
          name,
          drawWorkloads(random, name === cluster || random.chance(0.2)),
        ]),
      ),
    )
    if (before.clusters?.[cluster]?.tokens?.includes('next') && random.chance(0.5))
      await fleet.sync(cluster, 'next')
    const worked = await fleet.replay()
    const build = await fleet.edit(after)
    // The first MutatingPolicy has no webhook yet, so its harm shows only after the sync.
    const outcomes = [await fleet.replay(build), await fleet.replay(build, after.clusters)]
    const lost = worked.filter((each) => outcomes.some((works) => !works.includes(each)))
    const isLasting = FAULTY[fault]!(fleet, cluster, random)

    const { code, hasMoved, said } = await fleet.deploy({ hasPassword: random.chance(0.5) })

    const unnamed = lost.filter((each) => !listUnknown(said).includes(each))
    expect({ hasMoved, lost: code === 0 ? unnamed : [] }, said).toEqual({
      hasMoved: code === 0,
      lost: [],
    })
    // Nobody is to learn to type --force: a harmless deployment passes, unless it cannot be told to be one.
    const isHarmless = lost.length === 0 && !breaksSecret(after, fleet)
    if (EMERGENCIES.includes(change) || (isHarmless && !isLasting)) expect(code, said).toBe(0)
  },
)
