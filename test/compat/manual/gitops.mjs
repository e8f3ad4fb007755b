// Who owns the webhooks: `sync --hand-over`, `--take-back`, and a sync beside Argo CD.
import { readCluster } from '../harness/answers.mjs'
import { startCluster } from '../harness/setup.mjs'
import { CONFIG, varyConfig } from './setup.mjs'

const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'
const SHORTER = varyConfig('shorter', 'validateSeconds: 25', 'validateSeconds: 20')

const listApplied = ({ objects }) =>
  objects.filter(({ kind }) => /WebhookConfiguration$|^ValidatingAdmission/.test(kind))

/** Leaves what a client-side apply of the same files by Argo CD does, after a sync or without one. */
export function applyWithArgo(cluster, { wasSynced = true } = {}) {
  for (const object of listApplied(cluster)) {
    const { name, labels } = object.metadata
    const annotations = { ...object.metadata.annotations, [LAST_APPLIED]: undefined }
    annotations['argocd.argoproj.io/tracking-id'] = `webhooks:${object.kind}:${name}`
    const applied = JSON.stringify({ ...object, metadata: { name, labels, annotations } })
    const fieldsV1 = { [object.spec ? 'f:spec' : 'f:webhooks']: {} }
    object.metadata.annotations = { ...annotations, [LAST_APPLIED]: applied }
    object.metadata.managedFields = [
      { manager: 'argocd-controller', operation: 'Update', fieldsV1 },
      ...(wasSynced ? [{ manager: 'countersign', operation: 'Apply', fieldsV1 }] : []),
    ]
  }
}

const applyOnlyWithArgo = (cluster) => applyWithArgo(cluster, { wasSynced: false })

/** By name: what is done to a synced cluster, and the flags of the next sync. */
const CASES = {
  'handed-over': [applyWithArgo, `--hand-over ${CONFIG}`],
  'left-to-the-tool': [applyOnlyWithArgo, SHORTER],
  'taken-back': [applyOnlyWithArgo, `--take-back ${SHORTER}`],
}

function readOwners(answer, cluster) {
  const { status, ownership } = readCluster(answer)
  const entries = listApplied(cluster).flatMap(({ metadata }) => metadata.managedFields ?? [])
  const webhooks = listApplied(cluster).flatMap((each) => each.webhooks ?? [])
  return {
    status,
    ownership,
    // A recorded list may grow, so these are joined.
    managers: [...new Set(entries.map(({ manager }) => manager))].sort().join(),
    isWritten: webhooks.some(({ timeoutSeconds }) => timeoutSeconds === 20),
  }
}

/** Returns rows for `checkOutputs`. */
export function listHandOvers(synced) {
  return Promise.all(
    Object.entries(CASES).map(async ([name, [change, flags]]) => {
      const cluster = await startCluster(name, synced)
      change(cluster)
      return [`sync ${flags} ${cluster.flags}`, (answer) => readOwners(answer, cluster)]
    }),
  )
}
