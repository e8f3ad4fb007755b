// What `status` and `audit` say about the digest map, an outage, static webhooks and a GitOps tool.
import { checkOutputs } from '../harness/checks.mjs'
import { applyWithArgo, listHandOvers } from './gitops.mjs'
import {
  CONFIG,
  findMissing,
  findStored,
  LATER,
  listInstalled,
  MAP,
  readCluster,
  startCopy,
  varyConfig,
} from './setup.mjs'

const STATUS = 'status --timeout 240s'
const STATIC = varyConfig('static', /webhooks: \{(.*)\n.*\n/, 'webhooks: {flavour: static, $1\n')
const WITHOUT_LIST = varyConfig('without-list', /replacements:.*/, '')
const WITHOUT_TAGS = varyConfig('without-tags', ', tags: true', '')

function readStatus(answer) {
  const { problems, appliedBy, failsClosed, replacements } = readCluster(answer)
  // The server in memory answers no SubjectAccessReview.
  const found = problems.filter(({ type }) => type !== 'replacements-unread')
  return {
    problems: found.map(({ type, level }) => ({ type, level })),
    appliedBy,
    failsClosed,
    replacements,
  }
}

function readAudit(answer) {
  const { webhooks, flavour, replacements, workloads } = readCluster(answer)
  const { warnings } = workloads.find(({ name }) => name === 'moved')
  return { webhooks, flavour, replacements, warnings }
}

function damageMap(cluster) {
  const binding = findStored(cluster, 'MutatingAdmissionPolicyBinding', MAP)
  cluster.objects = cluster.objects.filter((each) => each !== binding)
  findStored(cluster, 'MutatingAdmissionPolicy', MAP).spec.failurePolicy = 'Fail'
  findStored(cluster, 'ClusterRole', MAP).metadata.annotations = {
    'countersign.dev/owners-left-out': '3',
  }
  for (const each of cluster.objects.filter(({ webhooks }) => webhooks))
    each.webhooks = each.webhooks.filter(({ name }) => !name.startsWith('twin-'))
}

function stopFunctions(cluster) {
  const webhooks = cluster.objects.flatMap((each) => each.webhooks ?? [])
  const { name } = webhooks.find(({ failurePolicy }) => failurePolicy === 'Fail')
  cluster.locate = () => {
    throw new Error(`Internal error occurred: failed calling webhook "${name}": connection refused`)
  }
}

/** The server in memory calls the webhooks of any object, and serves only the kinds that it knows. */
function makeWebhooksStatic(cluster) {
  for (const each of listInstalled(cluster)) each.kind = 'File'
}

/** By name: what is done to a synced cluster, and the commands with what is kept of their answers. */
const CASES = {
  synced: [
    () => undefined,
    [`audit ${CONFIG}`, readAudit],
    [`${STATUS} ${WITHOUT_TAGS}`, readStatus],
  ],
  'applied-by-argo': [applyWithArgo, [`${STATUS} ${CONFIG}`, readStatus]],
  damaged: [damageMap, [`${STATUS} ${CONFIG}`, readStatus]],
  'too-old': [
    (cluster) => Object.assign(cluster, { minor: 35 }),
    [`${STATUS} ${CONFIG}`, readStatus],
  ],
  'in-an-outage': [stopFunctions, [`${STATUS} ${CONFIG}`, readStatus]],
  static: [
    makeWebhooksStatic,
    [`${STATUS} ${WITHOUT_LIST}`, readStatus],
    [`audit ${STATIC}`, readAudit],
    [`sync ${STATIC}`, (_, cluster) => listInstalled(cluster).every(({ kind }) => kind === 'File')],
  ],
}

/** `synced` is what today's commands have written, since the release's webhooks may count as drift. */
export async function checkStatus(synced) {
  const rows = []
  for (const [name, [change, ...commands]] of Object.entries(CASES)) {
    const cluster = await startCopy(name, synced)
    change(cluster)
    for (const [line, keep] of commands)
      rows.push([`${line} ${cluster.flags}`, (answer) => keep(answer, cluster)])
  }
  await checkOutputs('status', [...rows, ...(await listHandOvers(synced))], findMissing, LATER)
}
