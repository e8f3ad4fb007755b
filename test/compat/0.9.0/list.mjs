// Today's refresh and sync on the release's verified list, and which Pods then come back in an outage.
import { getAnnotation, refresh } from '../0.7.0/list.mjs'
import { listNamespaces } from '../0.7.0/workloads.mjs'
import { listInstallSteps, writeInputs } from '../0.7.0/write.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { isRecording } from '../harness/workspace.mjs'
import {
  afterHours,
  CONFIG,
  copyProject,
  createSigner,
  findMissing,
  findStored,
  LATER,
  LIST,
  listInstalled,
  nothing,
  readSynced,
  startCopy,
  startFunctions,
  withoutRegistry,
  writeFiles,
  writeObjects,
} from './setup.mjs'
import {
  createNextPod,
  createPinnedPod,
  expectAdmitted,
  findWrong,
  GOOD,
  listRunning,
} from './workloads.mjs'

const LISTED = Object.keys(GOOD)
const UNLISTED = ['one-platform', 'only-scanned', 'revoked', 'blocked']
const RUNNING = listRunning([...LISTED, ...UNLISTED])
const RENEWED = LISTED.filter((name) => name !== 'aging-scan')

const startStored = (name) => startCopy(name, [...RUNNING, ...readSynced()])

const GOOD_PODS = LISTED.map((name) => createNextPod(name))
const PODS = [...GOOD_PODS, ...UNLISTED.map(createPinnedPod)]

export function simulateOutage(name, objects, admitted, pods = PODS) {
  const existing = writeObjects(`${name}.json`, [...listNamespaces(), ...objects])
  const flags = '--no-project --kubernetes 1.37 --answer *=down -o json'
  return [
    `simulate -f ${writeObjects(`${name}-pods.json`, pods)} --existing ${existing} ${flags}`,
    expectAdmitted(admitted),
  ]
}

async function checkUpgrade() {
  const [renewed, upgraded, cutOff] = await Promise.all(
    ['renewed', 'upgraded', 'without-registry'].map(startStored),
  )
  const [add, sync] = listInstallSteps(upgraded)
  const rows = [refresh(renewed), [add, nothing], [sync, nothing]]
  await checkOutputs('list', rows, findMissing, LATER)
  await checkOutputs('kept', [refresh(cutOff)], findMissing, withoutRegistry(LATER))
  const outages = [
    simulateOutage('renewed', listInstalled(renewed), RENEWED),
    simulateOutage('upgraded', listInstalled(upgraded), RENEWED),
  ]
  await checkOutputs('outage', outages, findWrong, afterHours(12))
}

/** Without the registry, only `countersign.dev/signers` can carry entries past a new vendor. */
async function checkNewVendor() {
  const config = copyProject('new-vendor')
  writeFiles({ 'mapped/new-vendor/newcomer.yaml': createSigner('newcomer') })
  await startFunctions(config)
  const [known, unknown] = await Promise.all(['known-signers', 'unknown-signers'].map(startStored))
  delete findStored(unknown, 'ClusterRole', LIST).metadata.annotations['countersign.dev/signers']
  // They exit with 2, because they can renew nothing.
  const rows = [known, unknown].map((cluster) => [
    `sync ${config} ${cluster.flags}`,
    () => getAnnotation(cluster, 'signers'),
  ])
  await checkOutputs('new-vendor', rows, findMissing, withoutRegistry(LATER))
  const outages = [
    simulateOutage('stored', readSynced(), LISTED, GOOD_PODS),
    simulateOutage('known-signers', listInstalled(known), LISTED, GOOD_PODS),
    simulateOutage('unknown-signers', listInstalled(unknown), [], GOOD_PODS.slice(0, 1)),
  ]
  await checkOutputs('last-hour', outages, findWrong, afterHours(11))
}

/** Throws if the functions do not start. */
export async function checkList() {
  await startFunctions(CONFIG)
  if (isRecording) await writeInputs(RUNNING)
  await checkUpgrade()
  await checkNewVendor()
}
