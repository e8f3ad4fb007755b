// The members and problems that are new in the output of `audit`, `status`, `verify` and `scan`.
import { DIGEST, listNamespaces, listOwners, SIGNED, UNSIGNED_DIGEST } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readCsv } from '../harness/formats.mjs'
import { data, read, work } from '../harness/workspace.mjs'
import {
  ACME_SIGNER,
  CONFIG,
  createPods,
  findMissing,
  findStored,
  json,
  LATER,
  MAP,
  readCluster,
  SIGNER,
  SYNCED,
  startCopy,
  toTrial,
  writeObjects,
  writeProject,
} from './setup.mjs'

/** A Pod for each state of an image but `unknown`. */
const PODS = {
  verified: [`shop/web:signed@${DIGEST}`],
  'on-trial': [`acme/app:signed@${DIGEST}`],
  exempt: [`shop/vendor:1@${UNSIGNED_DIGEST}`],
  excluded: [`acme/tools:unsigned@${UNSIGNED_DIGEST}`, 'kube-system'],
  unchecked: [`stranger/app:signed@${DIGEST}`],
  failing: [`shop/web:unsigned@${UNSIGNED_DIGEST}`],
}

const OTHERS = read(work, 'mapped/policies/others.yaml')

function listAuditRows() {
  const config = writeProject('states', [SIGNER, OTHERS, toTrial(ACME_SIGNER)])
  const running = createPods(PODS).map((pod) => ({ ...pod, status: { phase: 'Running' } }))
  const audit = `audit ${config} -f ${writeObjects('states.json', [...listNamespaces(), ...running])}`
  const readImages = (answer) => {
    const { coverage, uncheckedImages } = readCluster(answer)
    return { coverage, uncheckedImages }
  }
  return [
    [`${audit} -o json`, readImages],
    [`${audit} -o csv`, ({ out }) => readCsv(out).filter(({ type }) => type === 'unchecked')],
    [
      `audit ${CONFIG} -f ${writeObjects('owners.json', listOwners())} -o json`,
      (answer) => readCluster(answer).replacements,
    ],
  ]
}

const readMapProblems = (answer) =>
  readCluster(answer)
    .problems.filter(({ type }) => type.startsWith('digest-map-'))
    .map(({ type, level }) => ({ type, level }))

async function listStatusRows(synced) {
  const outdated = await startCopy('outdated', synced)
  const { items } = JSON.parse(read(data, '../../0.7.0/data/in', SYNCED))
  const findPolicy = (objects) => findStored({ objects }, 'MutatingAdmissionPolicy', MAP)
  findPolicy(outdated.objects).spec = findPolicy(items).spec
  const blocked = writeProject('blocked', [
    `${SIGNER}  validationConfigurations: {verifyDigest: false}\n`,
  ])
  return [CONFIG, blocked].map((config) => [
    `status --timeout 240s ${config} ${outdated.flags}`,
    readMapProblems,
  ])
}

function createScanRow() {
  const pod = writeObjects('scanned.json', createPods({ web: PODS.verified }))
  return [
    `scan ${pod} --no-project --kubernetes 1.37 --library type-error.yaml -o json`,
    (answer) => json(answer).objects[0].findings.map(({ plainMessage }) => typeof plainMessage),
  ]
}

/** `synced` is what today's commands have written to a cluster. */
export async function checkReports(synced) {
  const rows = [
    ...listAuditRows(),
    ...(await listStatusRows(synced)),
    [`verify ${SIGNED} --key test.pub --plain-http -o json`, json],
    createScanRow(),
  ]
  await checkOutputs('reports', rows, findMissing, LATER)
}
