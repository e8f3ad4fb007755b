import { describe, expect } from 'vitest'
import { labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { testVariants } from '#test/runner/variants.ts'
import type { Workload } from './cluster.ts'
import type { Files } from './files.ts'
import { openFleet } from './fleet.ts'
import { useRegistries } from './registries.ts'
import { DEPLOYED, east, expireLogin, forbid, testRows, WEB } from './rows.ts'

useRegistries()

/** More than the sample of a cluster takes. */
const NEWER = ['a', 'b', 'c', 'd', 'e', 'f'].map((name): Workload => ({ name, image: 'new' }))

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
      'stops for the sidecar of a finished Pod',
      {
        after: { more: [rewriting('/shop/new', '/cahce/new')] },
        workloads: [{ ...WEB, kind: 'CronJob', sidecar: 'new', hasRun: true }],
      },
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

  const workloads: Workload[] = [
    WEB,
    { name: 'db', image: 'both', kind: 'Database' },
    { name: 'meshed', image: 'both', sidecar: 'both' },
  ]
  const warning = /warning: (.*): this deployment edits .* new Pods of (.*) will get/
  const unknown = ['east', 'Database shop/db, Deployment shop/meshed']
  testVariants<[string, Files, Files, string[] | undefined]>([
    ['that is removed has a warning', cached, {}, unknown],
    ['that is new has no warning', {}, cached, undefined],
    [
      'that stays has no warning',
      cached,
      { ...cached, more: [labelling('a', 'a', '1')] },
      undefined,
    ],
  ])('%s about containers that no template has', async (_, before, after, expected) => {
    const fleet = await openFleet(before, { east: workloads, west: [WEB] })
    await fleet.edit(after)
    const { code, said } = await fleet.deploy()
    expect([code, warning.exec(said)?.slice(1)], said).toEqual([0, expected])
  })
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
