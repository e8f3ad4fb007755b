import { describe } from 'vitest'
import type { Workload } from './cluster.ts'
import type { Fleet } from './fleet.ts'
import { useRegistries } from './registries.ts'
import { change, DEPLOYED, east, expireLogin, forbid, makeStatic, testRows } from './rows.ts'

useRegistries()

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
      { before: { ...auditing, version: '0.10.0' }, after: auditing, workloads },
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
