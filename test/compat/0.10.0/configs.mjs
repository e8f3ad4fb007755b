// What each row of `defaults: "0.10"` means, that "0.9" selects none of them, and the new keys.
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { findNewRights, listRights } from '../harness/rights.mjs'
import {
  CONTACT,
  createPods,
  DEFAULT_DENY,
  json,
  nothing,
  pin,
  readVerdicts,
  SIGNER,
  toTrial,
  writeBoth,
  writeObjects,
  writeProjectWith,
} from './setup.mjs'
import { createWorkload, expectAdmitted, findWrong } from './workloads.mjs'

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

const listTrialRows = () =>
  writeBoth('trial', [toTrial(SIGNER)]).map((config) => [
    simulate(config, SIGNED_POD),
    readVerdicts,
  ])

function listReachRows() {
  const wide = [SIGNER, createException()]
  const [refused, older] = writeBoth('wide', wide)
  const list = (name, entry) =>
    writeProjectWith(name, wide, `defaults: "0.10"\nexceptions: {clusterWide: [${entry}]}`)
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
    [`lint ${refused}`, nothing],
    [`lint ${list('other-listed', 'shop/other')}`, nothing],
    [simulate(older, TWO_PODS), everywhere],
    [simulate(list('name-listed', 'shop/legacy'), TWO_PODS), everywhere],
    [simulate(list('namespace-listed', 'shop'), TWO_PODS), everywhere],
    [
      simulate(writeProjectWith('limited', [SIGNER, ...limited]), TWO_PODS),
      expectAdmitted(['in-shop']),
    ],
  ]
}

function listPrintedRows() {
  const running = writeObjects('legacy.json', createWorkload('legacy', pin('stranger/app:signed')))
  return writeBoth('printing', [SIGNER, DEFAULT_DENY], 'exceptions: {namespaces: [platform]}').map(
    (config) => [
      `audit ${config} -f ${running} --print-exceptions --expires 2027-03-01`,
      ({ out }) => readYaml(out).map(({ metadata }) => metadata.namespace),
    ],
  )
}

function listEndingRows() {
  const ending = (date) => [SIGNER, createException(IN_SHOP, `expiresAt: "${date}T00:00:00Z"`)]
  // The first date is less than 14 days ahead, and the second is more.
  return [
    ...writeBoth('ending', ending('2027-01-10')),
    writeProjectWith('lasting', ending('2027-01-11')),
  ].map((config) => [simulate(config, UNSIGNED_POD), readVerdicts])
}

/** The older config asks for `exceptions.namespaces`, which is one warning more. */
const listLintRows = () =>
  writeBoth('unlisted', [SIGNER, createException(IN_SHOP)]).map((config) => [
    `lint ${config} -o json`,
    (answer) => json(answer).warnings,
  ])

function listContactRows() {
  const keys = `contact: "${CONTACT}"\ndefaults: "0.9"`
  const denying = writeProjectWith('contact', [SIGNER], keys)
  const readRequest = (answer) => json(answer).requests[0]
  return [
    [
      simulate(denying, UNSIGNED_POD),
      (answer) => readRequest(answer).status.message.endsWith(CONTACT),
    ],
    [
      simulate(writeProjectWith('contact-trial', [toTrial(SIGNER)], keys), UNSIGNED_POD),
      (answer) => readRequest(answer).warnings.some((each) => each.includes(CONTACT)),
    ],
    [`scan ${UNSIGNED_POD} ${denying} --verify-images`, ({ out }) => out.includes(CONTACT)],
  ]
}

const RBAC = writeBoth('rights', [SIGNER]).map(
  (config) => `rbac ${config} --cluster prod --for audit reports`,
)

/** Kubernetes adds a role with such a label to the built-in role that the label names. */
const listAggregations = ({ out }) =>
  readYaml(out).flatMap(({ metadata: { name, labels = {} } }) =>
    Object.keys(labels)
      .filter((key) => key.includes('/aggregate-to-'))
      .map((key) => `${name} ${key}=${labels[key]}`),
  )

export async function checkConfigs() {
  const rows = [
    ...listTrialRows(),
    ...listReachRows(),
    ...listPrintedRows(),
    ...listEndingRows(),
    ...RBAC.map((line) => [line, listAggregations]),
    ...listLintRows(),
    ...listContactRows(),
  ]
  await checkOutputs('configs', rows, findWrong)
  await checkOutputs('rights', [[RBAC[0], listRights]], findNewRights)
}
