// Once a sync has migrated the release's list, today's match conditions have to skip the same Pods.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded } from '../harness/checks.mjs'
import { findChanged } from '../harness/shape.mjs'
import { countersign, words, work } from '../harness/workspace.mjs'
import { afterHours, CONFIG, createPod, listWorkloads } from './setup.mjs'

const workloads = listWorkloads()
const getSpec = (name) =>
  workloads.find(({ metadata }) => metadata.name === name).spec.template.spec
const [web, idle, legacy] = ['web', 'idle', 'legacy'].map(getSpec)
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
  createOwnedPod('without-its-volume', { ...idle, volumes: [] }),
  createOwnedPod('in-another-order', { ...idle, containers: idle.containers.toReversed() }),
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

export async function checkConditions() {
  writeFileSync(
    path.join(work, 'pods.json'),
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: PODS }),
  )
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
