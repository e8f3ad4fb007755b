// Once a sync has migrated the release's list, today's match conditions have to skip the same Pods.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded, expectCode } from '../harness/checks.mjs'
import { findChanged } from '../harness/shape.mjs'
import { countersign, words, work } from '../harness/workspace.mjs'
import { createCoveredWorkload } from './covered.mjs'
import { afterHours, CONFIG, cluster, createPod, listWorkloads, readSynced } from './setup.mjs'

const workloads = [...listWorkloads(), createCoveredWorkload()]
const getSpec = (name) =>
  workloads.find(({ metadata }) => metadata.name === name).spec.template.spec
const [web, idle, legacy, covered] = ['web', 'idle', 'legacy', 'covered'].map(getSpec)
const { ownerReferences } = workloads.find(
  ({ kind, metadata }) => kind === 'Pod' && metadata.labels.app === 'web',
).metadata

function createOwnedPod(...parts) {
  const pod = createPod(...parts)
  return { ...pod, metadata: { ...pod.metadata, ownerReferences } }
}

const PODS = [
  createOwnedPod('listed', web),
  createOwnedPod('listed-with-init-container-and-volume', idle),
  createOwnedPod('listed-only-for-the-trial', legacy),
  createOwnedPod('in-another-namespace', web, 'default'),
  // The two Pods after this one differ from it in one respect each, and have to reach the functions.
  createOwnedPod('listed-with-covered-images', covered),
  createOwnedPod('without-its-volume', { ...covered, volumes: [] }),
  createOwnedPod('in-another-order', { ...covered, containers: covered.containers.toReversed() }),
  createPod('without-an-owner', web),
]

/** By name: the hours since the list was written. It is valid for twelve. */
const TIMES = { 'in its last hour': 11, 'after its last hour': 12 }

/** Says for each image webhook that a Pod gets to whether it is skipped or called. */
function readSkips(steps) {
  const first = steps.filter(({ name, round }) => name.startsWith('ivpol-') && round === 0)
  return Object.fromEntries(
    first.map(({ name, outcome }) => [name, outcome === 'skipped' ? 'skipped' : 'called']),
  )
}

function writeList(name, items) {
  writeFileSync(path.join(work, name), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
}

export async function checkConditions() {
  cluster.objects = [...workloads, ...readSynced('webhooks', 'covered-list')]
  await check('conditions: sync takes over the stored list', async () => [
    expectCode(await countersign(words(`sync ${CONFIG} --kubeconfig prod.kubeconfig`)), 0),
  ])
  const roles = cluster.objects.filter(({ kind }) => kind.startsWith('ClusterRole'))
  writeList('migrated.json', roles)
  writeList('pods.json', PODS)
  // Kubernetes accepts image volumes by default from 1.35 on.
  const line = `simulate ${CONFIG} --kubernetes 1.35 -f pods.json --existing migrated.json --offline -o json`
  for (const [name, hours] of Object.entries(TIMES)) {
    await check(`conditions: the stored list ${name}`, async () => {
      const { code, out } = await countersign(words(line), afterHours(hours))
      const pods = JSON.parse(out).requests.map(({ title, steps }) => [title, readSkips(steps)])
      const answer = { code, pods: Object.fromEntries(pods) }
      return compareRecorded('conditions', name, answer, findChanged)
    })
  }
}
