// What the config's keys and a project's exceptions mean.
import { json, nothing, readVerdicts } from '../harness/answers.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { pin, REGISTRY } from '../harness/images.mjs'
import { createPods, createWorkload, writeObjects } from '../harness/objects.mjs'
import {
  CONTACT,
  DEFAULT_DENY,
  expectAdmitted,
  findWrong,
  SIGNER,
  toTrial,
  writeProject,
} from './setup.mjs'

const UNSIGNED = 'shop/web:unsigned'
const IN_SHOP = 'matchConditions: [{name: in-shop, expression: request.namespace == "shop"}]'

const createException = (...lines) => `apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: legacy, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  images: ["${REGISTRY}/${UNSIGNED}"]
${lines.map((line) => `  ${line}\n`).join('')}`

const writePods = (file, pods) => writeObjects(file, createPods(pods))
const SIGNED_POD = writePods('signed-pod.json', { signed: ['shop/web:signed'] })
const UNSIGNED_POD = writePods('unsigned-pod.json', { unsigned: [UNSIGNED] })
const TWO_PODS = writePods('two-pods.json', { 'in-shop': [UNSIGNED], 'in-lab': [UNSIGNED, 'lab'] })

const simulate = (config, file) => `simulate ${config} -f ${file} -o json`

const TRIAL = [simulate(writeProject('trial', [toTrial(SIGNER)]), SIGNED_POD), readVerdicts]

function listReachRows() {
  const wide = [SIGNER, createException()]
  const list = (name, entry) => writeProject(name, wide, `exceptions: {clusterWide: [${entry}]}`)
  const everywhere = expectAdmitted(['in-shop', 'in-lab'])
  const limits = [
    'request.namespace in ["shop"]',
    'object.metadata.namespace == "shop" && has(object.spec)',
    'request.namespace == "shop" || request.?namespace.orValue("") == "shop"',
  ]
  const limited = limits.map((expression, index) =>
    createException(`matchConditions: [{name: limit, expression: '${expression}'}]`).replace(
      'legacy',
      `legacy-${index}`,
    ),
  )
  return [
    [`lint ${writeProject('wide', wide)}`, nothing],
    [`lint ${list('other-listed', 'shop/other')}`, nothing],
    [simulate(list('name-listed', 'shop/legacy'), TWO_PODS), everywhere],
    [simulate(list('namespace-listed', 'shop'), TWO_PODS), everywhere],
    [
      simulate(writeProject('limited', [SIGNER, ...limited]), TWO_PODS),
      expectAdmitted(['in-shop']),
    ],
  ]
}

function listPrintedRows() {
  const running = writeObjects('legacy.json', createWorkload('legacy', pin('stranger/app:signed')))
  const config = writeProject(
    'printing',
    [SIGNER, DEFAULT_DENY],
    'exceptions: {namespaces: [platform]}',
  )
  return [
    [
      `audit ${config} -f ${running} --print-exceptions --expires 2027-03-01`,
      ({ out }) => readYaml(out).map(({ metadata }) => metadata.namespace),
    ],
  ]
}

function listEndingRows() {
  const ending = (date) => [SIGNER, createException(IN_SHOP, `expiresAt: "${date}T00:00:00Z"`)]
  // The first date is less than 14 days ahead, and the second is more.
  return [
    writeProject('ending', ending('2027-01-10')),
    writeProject('lasting', ending('2027-01-11')),
  ].map((config) => [simulate(config, UNSIGNED_POD), readVerdicts])
}

function listContactRows() {
  const keys = `contact: "${CONTACT}"`
  const denying = writeProject('contact', [SIGNER], keys)
  const readRequest = (answer) => json(answer).requests[0]
  return [
    [
      simulate(denying, UNSIGNED_POD),
      (answer) => readRequest(answer).status.message.endsWith(CONTACT),
    ],
    [
      simulate(writeProject('contact-trial', [toTrial(SIGNER)], keys), UNSIGNED_POD),
      (answer) => readRequest(answer).warnings.some((each) => each.includes(CONTACT)),
    ],
    [`scan ${UNSIGNED_POD} ${denying} --verify-images`, ({ out }) => out.includes(CONTACT)],
    [`scan ${TWO_PODS} ${denying} --verify-images -o json`, (answer) => json(answer).counts],
  ]
}

export async function checkConfigs() {
  const rows = [
    TRIAL,
    ...listReachRows(),
    ...listPrintedRows(),
    ...listEndingRows(),
    ...listContactRows(),
  ]
  await checkOutputs('configs', rows, findWrong)
}
