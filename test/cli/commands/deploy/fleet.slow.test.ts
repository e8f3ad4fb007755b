import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { objectAt } from '#shared/json/fields.ts'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { hashOf } from '#test/fakes/review.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { firstOfEach, testVariants } from '#test/runner/variants.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import type { Workload } from './fleet/cluster.ts'
import type { ClusterFiles, Files } from './fleet/files.ts'
import { type Fleet, openFleet } from './fleet/fleet.ts'
import { useRegistries, world } from './fleet/registries.ts'

useRegistries()

const WEB: Workload = { name: 'web', image: 'both' }
/** More than the sample of a cluster takes. */
const NEWER = ['a', 'b', 'c', 'd', 'e', 'f'].map((name): Workload => ({ name, image: 'new' }))

interface Scenario {
  before?: Files
  after: Files
  workloads?: Workload[]
  /** Runs after the first files were deployed and synced. */
  prepare?: (fleet: Fleet) => unknown
  isForced?: boolean
}

type Row = [name: string, scenario: Scenario, code: number, said: RegExp]

/** Each row deploys twice, so only a full run has them all. Every run has the first row for each exit code. */
function testRows(rows: Row[]): void {
  const isMain = firstOfEach<Row>(([, , code]) => code)
  testVariants(rows, isMain)('%s', async (_, scenario, code, said) => {
    const { before = {}, after, workloads = [WEB], prepare, isForced } = scenario
    const fleet = await openFleet(before, { east: workloads, west: [WEB] })
    await prepare?.(fleet)
    await fleet.edit(after)
    expect(await fleet.deploy({ ...(isForced && { isForced }) })).toEqual({
      code,
      hasMoved: code === 0,
      said: expect.stringMatching(said),
    })
  })
}

const east = (files: ClusterFiles): Files => ({ clusters: { east: files } })
const change = (changes: object) => (fleet: Fleet) => Object.assign(fleet.clusters.east!, changes)
const expireLogin = change({ refuse: () => 401 })
const forbid = (text: string) =>
  change({ refuse: (path: string) => (path.includes(text) ? 403 : undefined) })
const makeStatic = change({ isStatic: true })
const DEPLOYED = new RegExp(`${DEPLOY_SAYS.deployed}\\.`)
const BOTH = east({ tokens: ['first', 'next'] })
const NEXT = east({ tokens: ['next'] })

describe('a token', () => {
  testRows([
    [
      'that the webhooks use must stay',
      { after: NEXT },
      1,
      /error: east: its webhooks call with a token .*Put the hash [0-9a-f]{64} back.*Nothing was deployed/s,
    ],
    [
      'that has leaked goes with --force',
      { after: NEXT, isForced: true },
      0,
      /accepted by --force: east: its webhooks call/,
    ],
    [
      'may be added to a cluster that cannot be read',
      { after: BOTH, prepare: expireLogin },
      0,
      DEPLOYED,
    ],
    [
      'may be revoked after the sync',
      { before: BOTH, after: NEXT, prepare: (fleet) => fleet.sync('east', 'next') },
      0,
      DEPLOYED,
    ],
    [
      'must not be revoked before the sync',
      { before: BOTH, after: NEXT },
      1,
      /its webhooks call with a token/,
    ],
    [
      'must not be revoked where the webhooks cannot be read',
      { before: BOTH, after: NEXT, prepare: forbid('webhookconfigurations') },
      2,
      /removes one of this cluster's tokens, and the cluster's webhooks could not be read/,
    ],
    [
      'that neither version accepts stops nothing',
      { after: BOTH, prepare: (fleet) => fleet.sync('east', 'lost') },
      0,
      /not caused by this deployment: east: its webhooks have a token that neither/,
    ],
    [
      "that neither version accepts is replaced in Flux's Secret",
      {
        after: BOTH,
        async prepare(fleet) {
          await fleet.sync('east', 'lost')
          for (const each of fleet.clusters.east!.webhooks)
            objectAt(each, 'metadata', 'labels')['kustomize.toolkit.fluxcd.io/name'] = 'hooks'
        },
      },
      0,
      /neither version accepts: put the newest token into the Secret from which Flux/,
    ],
    [
      'of static webhooks must not be replaced at once',
      { after: NEXT, prepare: makeStatic },
      1,
      /error: east: the config removes all of this cluster's current tokens/,
    ],
    [
      'of static webhooks may be revoked beside another, which is said',
      { before: BOTH, after: NEXT, prepare: makeStatic },
      0,
      /warning: east: .* cannot read static webhooks/,
    ],
    [
      'of a cluster whose config names static webhooks must not be replaced, even if none answer',
      {
        after: east({ tokens: ['next'], webhooks: { flavour: 'static' } }),
        prepare: change({ webhooks: [] }),
      },
      1,
      /error: east: the config removes all of this cluster's current tokens/,
    ],
    [
      'of a cluster without webhooks may be replaced',
      { after: NEXT, prepare: change({ webhooks: [] }) },
      0,
      DEPLOYED,
    ],
  ])
})

describe('a condition for callers', () => {
  const bearer = (...names: string[]) => east({ bearer: names.map(hashOf) })
  const cidrs = (range: string) => east({ cidrs: [range] })
  testRows([
    ['stops if it is a new bearer token', { after: bearer('a') }, 1, /requires a new bearer token/],
    [
      'passes if a bearer token stays',
      { before: bearer('a'), after: bearer('a', 'b') },
      0,
      DEPLOYED,
    ],
    [
      'stops if it is a new certificate',
      { after: east({ mtls: { subjects: ['CN=api'] } }) },
      1,
      /requires a new client certificate/,
    ],
    [
      'stops if it allows fewer addresses',
      { before: cidrs('10.0.0.0/8'), after: cidrs('10.1.0.0/16') },
      1,
      /allows fewer addresses/,
    ],
    [
      'passes if it allows more addresses',
      { before: cidrs('10.1.0.0/16'), after: cidrs('10.0.0.0/8') },
      0,
      DEPLOYED,
    ],
    [
      'stops if it is a date that has passed',
      { after: east({ notAfter: '2020-01-01T00:00:00Z' }) },
      1,
      /`notAfter` that has passed/,
    ],
  ])
})

describe('a cluster that the config drops', () => {
  const dropped = {
    before: { clusters: { east: {}, west: {} } },
    after: { clusters: { west: {} } },
  }
  const reviewed = { ...dropped, before: { clusters: { east: { imageReview: true }, west: {} } } }
  const all =
    (...steps: ((fleet: Fleet) => unknown)[]) =>
    (fleet: Fleet) =>
      steps.map((step) => step(fleet))
  const remove = change({ webhooks: [] })
  testRows([
    [
      'stops while it has its webhooks',
      dropped,
      1,
      /error: east: the config no longer has this cluster, but its webhooks still call/,
    ],
    [
      'stops if it was only renamed',
      { after: { clusters: { 'east-1': { context: 'east' } } } },
      1,
      /error: east: the config no longer has/,
    ],
    [
      'stops while it has static webhooks',
      { ...dropped, prepare: makeStatic },
      1,
      /its static webhooks still call/,
    ],
    [
      'passes if it is the placeholder of init',
      { before: { clusters: { 'my-cluster': {} } }, after: {} },
      0,
      DEPLOYED,
    ],
    ['passes once its webhooks are removed', { ...dropped, prepare: remove }, 0, DEPLOYED],
    [
      'cannot tell without a login',
      { ...dropped, prepare: expireLogin },
      2,
      /whether the cluster still calls the functions: .*401.*--force/s,
    ],
    [
      'cannot tell if a dry-run Pod is refused',
      { ...dropped, prepare: all(remove, forbid('POST')) },
      2,
      /did not show whether the cluster has static webhooks/,
    ],
    [
      'goes with --force if it no longer exists',
      { ...dropped, prepare: expireLogin, isForced: true },
      0,
      /accepted by --force: east/,
    ],
    [
      'stops while it asks for image reviews',
      { ...reviewed, prepare: all(remove, change({ hasImagePolicyWebhook: true })) },
      1,
      /still has the plugin ImagePolicyWebhook/,
    ],
    [
      'cannot tell about image reviews without its metrics',
      { ...reviewed, prepare: all(remove, forbid('metrics')) },
      2,
      /may still ask for image reviews/,
    ],
    ['passes once it asks for no image reviews', { ...reviewed, prepare: remove }, 0, DEPLOYED],
  ])
})

describe('a removed key', () => {
  const after: Files = { keys: ['other'] }
  const needing = (more: Partial<Workload>) => [
    ...NEWER,
    { name: 'old', image: 'old', ...more } as const,
  ]
  const denies = (workload: string, end: string) =>
    new RegExp(
      `error: east: policy signed denies ${workload}, which the serving version admits.*${end}`,
      's',
    )
  testRows([
    [
      'stops for a workload that the sample misses',
      { after, workloads: needing({}) },
      1,
      denies('Deployment shop/old', 'Nothing was deployed'),
    ],
    [
      'stops for a CronJob between its runs',
      { after, workloads: needing({ kind: 'CronJob' }) },
      1,
      denies('CronJob shop/old', ''),
    ],
    [
      'stops for a Deployment at zero',
      { after, workloads: needing({ kind: 'at zero' }) },
      1,
      denies('Deployment shop/old', ''),
    ],
    [
      "stops for an operator's Pod",
      { after, workloads: needing({ kind: 'Database' }) },
      1,
      denies('Database shop/old', ''),
    ],
    [
      'stops for an image that only the functions can read',
      { after, workloads: needing({ kind: 'CronJob', isLocked: true }) },
      1,
      denies('CronJob shop/old', 'The deployment was stopped'),
    ],
    [
      'stops for a namespace that the webhooks send until the next sync',
      {
        after: {
          ...after,
          ...east({
            webhooks: {
              namespaceSelector: { matchExpressions: [{ key: 'env', operator: 'Exists' }] },
            },
          }),
        },
        workloads: needing({ kind: 'CronJob' }),
      },
      1,
      denies('CronJob shop/old', ''),
    ],
    [
      'passes beside a workload that was denied before',
      { after, workloads: needing({ image: 'unsigned' }) },
      0,
      /Compared 7 workloads in 1 of 1 cluster/,
    ],
    [
      'passes with --force, which names the workload',
      { after, workloads: needing({}), isForced: true },
      0,
      /accepted by --force: east: policy signed denies Deployment shop\/old,/,
    ],
    [
      'cannot tell with an expired login',
      { after, prepare: expireLogin },
      2,
      /error: east: this deployment changes policy signed, and the cluster's workloads could not be read: .*401/,
    ],
    [
      'cannot tell if CronJobs may not be listed',
      { after, prepare: forbid('cronjobs') },
      2,
      /workloads could not be read: .*cronjobs/,
    ],
    [
      'cannot tell if the context now leads to a cluster without webhooks',
      { after: { ...after, ...east({ context: 'west' }) } },
      2,
      /its context has changed to west/,
    ],
    [
      'passes where a cluster that cannot be read only audits',
      { after: { ...after, ...east({ mode: 'audit' }) }, prepare: expireLogin },
      0,
      DEPLOYED,
    ],
  ])
})

describe('a rewrite', () => {
  const idle: Workload[] = [{ ...WEB, kind: 'CronJob' }]
  const cached = { rewrite: 'cache' }
  const denied = /error: east: policy signed denies \w+ shop\/web/
  testRows([
    ['passes if the cache has the images', { after: cached }, 0, /changes the MutatingPolicies/],
    ['stops if it is new and mistyped', { after: { rewrite: 'cahce' } }, 1, denied],
    ['stops if it was right before', { before: cached, after: { rewrite: 'cahce' } }, 1, denied],
    [
      'stops for a template without a Pod',
      { before: cached, after: { rewrite: 'cahce' }, workloads: idle },
      1,
      denied,
    ],
    [
      "stops for an operator's Pod",
      { after: { rewrite: 'cahce' }, workloads: [{ ...WEB, kind: 'Database' }] },
      1,
      denied,
    ],
    [
      'passes if it corrects a typo',
      { before: { rewrite: 'cahce' }, after: cached, workloads: idle },
      0,
      DEPLOYED,
    ],
  ])
})

describe('other changes that can deny more', () => {
  const unsigned: Workload[] = [WEB, { name: 'tool', image: 'unsigned', kind: 'CronJob' }]
  const team = (resource: string, spec = {}) =>
    requireTeam('team', [resource], { spec: { validationActions: ['Deny'], ...spec } })
  const byLabel = {
    ...team('pods'),
    spec: {
      ...team('pods').spec,
      matchConstraints: {
        ...team('pods').spec.matchConstraints,
        namespaceSelector: { matchLabels: { env: 'prod' } },
      },
    },
  }
  const wrong = { env: { PASSWORD: 'wrong' } }
  const lockedIdle: Workload[] = [{ ...WEB, kind: 'CronJob', isLocked: true }]
  testRows([
    [
      'an exception that is removed',
      { before: { exempt: { unsigned: true } }, after: {}, workloads: unsigned },
      1,
      /denies CronJob shop\/tool,.*removes the exception shop\/unsigned/s,
    ],
    [
      'a cluster that stops auditing',
      { before: east({ mode: 'audit' }), after: {}, workloads: unsigned },
      1,
      /denies CronJob shop\/tool,/,
    ],
    [
      'a policy that denies the Job of a CronJob',
      { after: { more: [team('jobs.batch')] }, workloads: [{ ...WEB, kind: 'CronJob' }] },
      1,
      /policy vpol:team denies CronJob shop\/web,/,
    ],
    [
      'a policy for labelled namespaces, which the old webhooks cannot tell',
      { after: { more: [byLabel] } },
      1,
      /until the next sync, policy team would deny Pods in every namespace/,
    ],
    [
      'a MutatingPolicy that its webhook would run twice',
      {
        before: {
          more: [
            labelling('a', 'a', '1'),
            labelling('b', 'b', '1', { reinvocationPolicy: 'IfNeeded' }),
          ],
        },
        after: { more: [labelling('a', 'a', '1'), labelling('b', 'b', '1')] },
      },
      1,
      /might not run it exactly once/,
    ],
    [
      'a password that only a template needs',
      { after: wrong, workloads: lockedIdle },
      1,
      /denies CronJob shop\/web,.*changes the value of PASSWORD/s,
    ],
    [
      'a password that only an unsigned Pod needs',
      { after: wrong, workloads: [{ ...WEB, image: 'unsigned', isLocked: true }] },
      1,
      /cannot verify Pod shop\/web-x, because the functions cannot read from/,
    ],
    [
      'a password, with an expired login',
      { after: wrong, workloads: lockedIdle, prepare: expireLogin },
      2,
      /changes the value of PASSWORD, and the cluster's workloads could not be read/,
    ],
  ])
})

describe('raising defaults, after which policies share a webhook,', () => {
  const copy = (name: string, matchConstraints: object = {}) => {
    const policy = parse(renderPolicy({ publicKey: world.keys.release, action: 'Deny' }))
    Object.assign(policy.spec.matchConstraints, matchConstraints)
    return { ...policy, metadata: { name } }
  }
  const unset = { deployCheck: undefined, staleWebhooks: undefined, trialUntilDeny: undefined }
  const inProd = { namespaceSelector: { matchLabels: { env: 'prod' } } }

  testVariants([
    ['none of its keys', unset],
    ['its keys', {}],
  ])('does not stop the deployment of a project with %s', async (_, config) => {
    const more = [copy('a'), copy('b'), copy('c', inProd), copy('d', inProd)]
    const fleet = await openFleet({ more, config }, { east: [WEB] })
    await fleet.edit({ more, config: { ...unset, defaults: '0.7' } })
    const { code, hasMoved, said } = await fleet.deploy({})
    expect({ code, hasMoved }, said).toEqual({ code: 0, hasMoved: true })
  })
})

const DENY = { validationActions: ['Deny'] }
const requiring = (expression: string, resource = 'pods') =>
  requireTeam('rule', [resource], { spec: DENY, validation: { expression } })
const inNamespaces = (policy: ReturnType<typeof requireTeam>, env: string) => {
  const matchConstraints = {
    ...policy.spec.matchConstraints,
    namespaceSelector: { matchLabels: { env } },
  }
  return { ...policy, spec: { ...policy.spec, matchConstraints } }
}

describe('a denial is found', () => {
  const mesh: Workload[] = [{ name: 'web', image: 'new', sidecar: 'old' }]
  const idle: Workload[] = [{ ...WEB, kind: 'CronJob' }]
  const denied = /error: east: policy \S+ denies \w+ shop\/web,/
  const digests = [requiring("object.spec.containers.all(c, c.image.contains('@'))")]
  const failing = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'team', namespace: 'shop' },
    spec: {
      policyRefs: [{ kind: 'ValidatingPolicy', name: 'rule' }],
      matchConditions: [{ name: 'team', expression: "object.metadata.labels.team == 'a'" }],
    },
  }
  const ofJobs = { apiGroups: ['batch'], resources: ['jobs'] }
  const labelJobs = applying(
    'jobs',
    "Object{metadata: Object.metadata{labels: {'a': object.metadata.labels.team}}}",
    {},
    ofJobs,
  )
  const labelled = {
    webhooks: { namespaceSelector: { matchExpressions: [{ key: 'env', operator: 'Exists' }] } },
  }
  testRows([
    [
      'for a sidecar, beside an unrelated mutation',
      { after: { keys: ['other'], more: [labelling('a', 'a', '1')] }, workloads: mesh },
      1,
      denied,
    ],
    [
      'for a rewrite that only a sidecar meets',
      { after: { more: [rewriting('/shop/old', '/cahce/old')] }, workloads: mesh },
      1,
      denied,
    ],
    [
      'for a rewrite that comes with an upgrade',
      { before: { rewrite: 'cache', version: '0.5.9' }, after: { rewrite: 'cahce' } },
      1,
      denied,
    ],
    [
      'for a new exception whose condition ends in an error',
      {
        before: { more: [requiring('true')] },
        after: { more: [requiring('true'), failing] },
        workloads: idle,
      },
      1,
      denied,
    ],
    [
      'for a new exception that leaves a required digest out',
      { before: { more: digests }, after: { more: digests, exempt: { both: true } } },
      1,
      denied,
    ],
    [
      "for a trial that leaves an operator's Pod without its required digest",
      {
        before: { more: digests },
        after: { more: digests, action: 'Audit' },
        workloads: [{ ...WEB, kind: 'Database' }],
      },
      1,
      denied,
    ],
    [
      'for a rule on tags that a pinned image breaks',
      {
        after: { more: [requiring("object.spec.containers.all(c, c.image.endsWith(':1.0'))")] },
        workloads: [{ ...WEB, kind: 'at zero' }],
      },
      1,
      denied,
    ],
    [
      'for a rule on Jobs that ends in an error',
      {
        after: { more: [requiring('object.spec.ttlSecondsAfterFinished < 60', 'jobs.batch')] },
        workloads: idle,
      },
      1,
      denied,
    ],
    [
      'for a mutation of Jobs that ends in an error',
      { after: { more: [labelJobs] }, workloads: idle },
      1,
      denied,
    ],
    [
      'for a namespace that the next sync adds',
      { before: east(labelled), after: {}, workloads: [{ ...WEB, image: 'unsigned' }] },
      1,
      /denies Deployment shop\/web, which the cluster does not send/,
    ],
  ])
})

describe('a policy for labelled namespaces', () => {
  const prod = inNamespaces(requiring('true'), 'prod')
  const second = {
    before: { more: [prod] },
    after: { more: [prod, inNamespaces(requireTeam('dev', ['pods']), 'dev')] },
  }
  testRows([
    [
      'is not told to sync first beside another, which would then deny',
      second,
      1,
      /policy rule would deny Pods in every namespace.*whether you deploy or sync first/,
    ],
    [
      'cannot be told to be harmless where the webhooks cannot be read',
      { ...second, prepare: expireLogin },
      2,
      /policy rule may deny Pods in every namespace/,
    ],
    [
      'stops no exception while it waits for its sync',
      {
        after: { more: [prod], exempt: { unsigned: true } },
        prepare: async (fleet) => {
          await fleet.edit({ more: [prod] })
          await fleet.deploy({ isForced: true })
        },
      },
      0,
      /not caused by this deployment: east: until the next sync/,
    ],
  ])
})

describe('a fault that passes excuses nothing', () => {
  const removed: Omit<Scenario, 'prepare'> = {
    after: { keys: ['other'] },
    workloads: [{ name: 'old', image: 'old' }],
  }
  /** Runs the serving version's calls inside `during`, until the new version is published. */
  const disturb =
    (during: (call: () => Promise<unknown>) => Promise<unknown>) => (fleet: Fleet) => {
      const serving = fleet.getServing()
      const { invoke } = serving
      serving.invoke = (...call) =>
        fleet.account.lambda.versions.length === 1 ? during(() => invoke(...call)) : invoke(...call)
    }
  const failRegistry = (failure: InjectedFailure) => (call: () => Promise<unknown>) =>
    call().finally(world.registry.failures.add(failure))
  testRows([
    [
      'if the serving version has crashed',
      { ...removed, prepare: disturb(() => Promise.reject(new Error('crash'))) },
      2,
      /the serving version was down when the check began.* answers again/,
    ],
    [
      'if its registry was throttled',
      { ...removed, prepare: disturb(failRegistry({ kind: 'status', status: 429 })) },
      1,
      /denies Deployment shop\/old, which the serving version may admit/,
    ],
  ])
})

describe('an unsigned workload stops nothing where it is not denied', () => {
  const workloads: Workload[] = [{ name: 'tool', image: 'unsigned', namespace: 'tools' }]
  const auditing = east({ mode: 'audit' })
  const aks = east({ platform: 'aks' })
  const addTerm = ({ clusters }: Fleet) => {
    const term = { key: 'kubernetes.azure.com/managedby', operator: 'NotIn', values: ['aks'] }
    const terms = [term, { key: 'control-plane', operator: 'NotIn', values: ['true'] }]
    for (const { namespaceSelector } of clusters.east!.webhooks.flatMap((each) =>
      Object(each.webhooks),
    ))
      namespaceSelector.matchExpressions.push(...terms)
  }
  testRows([
    [
      'in an upgrade of a cluster that audits',
      { before: { ...auditing, version: '0.5.9' }, after: auditing, workloads },
      0,
      DEPLOYED,
    ],
    [
      'in a namespace that the platform leaves out',
      {
        before: aks,
        after: { ...aks, keys: ['other'] },
        workloads: [{ name: 'tool', image: 'old', namespace: 'platform' }],
        prepare: addTerm,
      },
      0,
      DEPLOYED,
    ],
  ])
})

describe('a cluster without webhooks', () => {
  const unsigned = ['a', 'b'].map((name): Workload => ({ name, image: 'unsigned' }))
  const remove = change({ webhooks: [] })
  testRows([
    [
      'may be added whatever runs in it',
      {
        before: { clusters: { west: {} } },
        after: { clusters: { east: {}, west: {} } },
        workloads: unsigned,
      },
      0,
      /warning: east: policy signed rejects/,
    ],
    [
      'is not taken for the one whose server the config names',
      {
        after: { keys: ['other'], ...east({ server: 'https://east.shop.test' }) },
        prepare: remove,
      },
      2,
      /context east does not point to the `server` in the config but to 127.0.0.1/,
    ],
  ])
})

describe('an emergency passes without --force, while the registry and a login are down', () => {
  const ENDED = '2020-01-01T00:00:00Z'
  const prepare = (fleet: Fleet) => {
    onTestFinished(world.registry.failures.add({ kind: 'down' }))
    Object.assign(fleet.clusters.west!, { refuse: () => 401 })
  }
  const clusters = { east: {}, west: {} }
  const said = /does not answer the functions.*Deployed/s
  const toRow = (name: string, after: Files, before: Files = {}): Row => [
    name,
    { before: { clusters, ...before }, after: { clusters, ...after }, prepare },
    0,
    said,
  ]
  testRows([
    toRow('with a new exception', { exempt: { unsigned: true } }),
    toRow(
      'with an exception that is extended',
      { exempt: { unsigned: '2999-01-01T00:00:00Z' } },
      { exempt: { unsigned: ENDED } },
    ),
    toRow('with a policy that goes back to Audit', { action: 'Audit' }),
    toRow('with clusters that go back to auditing', {
      clusters: { east: { mode: 'audit' }, west: { mode: 'audit' } },
    }),
  ])
})

test.each([
  ['a new exception', { exempt: { unsigned: true } }, 0, 'warning'],
  ['a removed key', { keys: ['other'] }, 2, 'error'],
] satisfies [string, Files, number, string][])(
  'a workload that the new version has not evaluated is named after %s',
  async (_, files, code, label) => {
    const fleet = await openFleet({}, { east: [{ ...WEB, kind: 'CronJob', isLocked: true }] })
    const build = await fleet.edit(files)
    const { invoke } = build
    build.invoke = (...call) =>
      JSON.stringify(call).includes('shop/both')
        ? Promise.reject(new Error('crash'))
        : invoke(...call)
    expect(await fleet.deploy()).toMatchObject({
      code,
      said: expect.stringContaining(
        `${label}: east: the new version has not evaluated CronJob shop/web`,
      ),
    })
  },
)

test('--force never accepts a version that cannot use its key', async () => {
  const fleet = await openFleet({}, { east: [WEB] })
  await fleet.edit({ env: { SEAL: '' } })
  const { said, ...result } = await fleet.deploy({ isForced: true })
  expect(result).toEqual({ code: 1, hasMoved: false })
  expect(said).not.toContain('--force')
})
