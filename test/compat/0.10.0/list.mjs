// Today's refresh and sync on the release's verified list, and which Pods then come back in an outage.
import { refresh } from '../0.7.0/list.mjs'
import { listNamespaces } from '../0.7.0/workloads.mjs'
import { writeInputs } from '../0.7.0/write.mjs'
import { simulateOutage } from '../0.9.0/list.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { isRecording } from '../harness/workspace.mjs'
import {
  afterHours,
  CONFIG,
  CONTACT,
  DEFAULT_DENY,
  findMissing,
  LATER,
  listInstalled,
  pin,
  readSynced,
  SIGNER,
  SLOW,
  startCopy,
  startFunctions,
  varyConfig,
  writeProjectWith,
} from './setup.mjs'
import { BAD, createWorkload, findWrong, GOOD } from './workloads.mjs'

/** By name: an image that gets an entry or needs none, and a namespace other than `shop`. */
const COMING_BACK = {
  own: [pin(GOOD.own)],
  'fails-the-trial': [pin('lenient/app:signed')],
  sidecar: ['mesh/proxy:1', 'lab'],
}

const WORKLOADS = Object.entries({ ...COMING_BACK, stranger: [pin(BAD.stranger)] }).map(
  ([name, [image, namespace]]) => createWorkload(name, image, { namespace }),
)
const RUNNING = [...listNamespaces(), ...WORKLOADS.flat()]
const NEXT_PODS = WORKLOADS.map(([, { status: _, ...pod }]) => pod)

const listWebhooks = (objects) =>
  objects
    .flatMap(({ webhooks = [] }) => webhooks)
    .map(({ name, clientConfig, failurePolicy, timeoutSeconds }) => ({
      name,
      url: clientConfig.url,
      failurePolicy,
      timeoutSeconds,
    }))

/** Default deny needs the digests of a signer that an exception skips, so that webhook gets a twin. */
function printTwins() {
  const skip = `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: not-slow, namespace: shop}
spec:
  policyRefs: [{name: slow, kind: ImageValidatingPolicy}]
  matchConditions: [{name: in-shop, expression: request.namespace == "shop"}]
`
  const config = writeProjectWith('skipped', [SIGNER, SLOW, DEFAULT_DENY, skip])
  return [
    `webhooks ${config} --cluster prod --token-placeholder`,
    ({ out }) => listWebhooks(readYaml(out)),
  ]
}

/** Throws if the functions do not start. */
export async function checkList() {
  await startFunctions(CONFIG)
  if (isRecording) await writeInputs(RUNNING)
  const [renewed, upgraded] = await Promise.all(
    ['renewed', 'upgraded'].map((name) => startCopy(name, [...RUNNING, ...readSynced()])),
  )
  const [line, readEntries] = refresh(renewed)
  const rows = [
    // A refresh does not wait for the deployment of another contact.
    [line.replace(CONFIG, varyConfig('other-contact', CONTACT, '#security')), readEntries],
    [`sync ${CONFIG} ${upgraded.flags}`, () => listWebhooks(upgraded.objects)],
    printTwins(),
  ]
  await checkOutputs('list', rows, findMissing, LATER)
  // The stored entries have ended by then, so only renewed ones can admit a Pod.
  const outages = Object.entries({ renewed, upgraded }).map(([name, cluster]) =>
    simulateOutage(name, listInstalled(cluster), Object.keys(COMING_BACK), NEXT_PODS),
  )
  await checkOutputs('outage', outages, findWrong, afterHours(13))
}
