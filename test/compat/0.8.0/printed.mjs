// The policies and exceptions that `init`, `verify` and `audit` write. A later version may write
// other expressions, so they are compared by what they do, as are those that the release wrote.
import { cpSync, mkdirSync } from 'node:fs'
import path from 'node:path'
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { findChanged } from '../harness/shape.mjs'
import { data, isRecording, read, work } from '../harness/workspace.mjs'
import {
  createPods,
  findMissing,
  listFiles,
  readVerdicts,
  SIGNER,
  varyConfig,
  writeObjects,
  writeProject,
} from './setup.mjs'

const WRITTEN = 'new/policies'
const STORED = 'printed'

const KNOWN = {
  own: ['shop/web:signed'],
  vendor: ['acme/app:signed'],
  exempt: ['acme/tools:unsigned'],
}
const UNKNOWN = {
  'own-unsigned': ['shop/web:unsigned'],
  'vendor-unsigned': ['acme/app:unsigned'],
  'exempt-elsewhere': ['acme/tools:unsigned', 'default'],
  stranger: ['stranger/app:signed'],
}

const readDocuments = (text) =>
  readYaml(text).map(({ kind, metadata: { name, namespace }, spec }) => {
    const { validationActions, validationConfigurations, policyRefs, expiresAt } = spec
    // The comparison passes over whole timestamps.
    const expiresOn = expiresAt?.split('T')[0]
    return {
      kind,
      name,
      namespace,
      validationActions,
      validationConfigurations,
      policyRefs,
      expiresOn,
    }
  })

function listPrintRows() {
  const config = varyConfig('new', 'policies: policies', `policies: ../${WRITTEN}`)
  const audit = `audit -f ${writeObjects('known.json', createPods(KNOWN))}`
  const readFile = (name) => () => readDocuments(read(work, WRITTEN, name))
  const print = (line, name) => [
    `${line} ${config} --output-file ${WRITTEN}/${name}`,
    readFile(name),
  ]
  return [
    [
      `init new --default-deny --images ${REGISTRY}/shop/* --public-key test.pub`,
      readFile('default-deny.yaml'),
    ],
    print(`verify ${REGISTRY}/acme/app:signed --key test.pub --print-policy`, 'acme.yaml'),
    print(`${audit} --print-exceptions --expires 2027-03-31`, 'exceptions.yaml'),
    [
      `${audit} --print-policies --default-deny ${writeProject('own-signer', [SIGNER])}`,
      ({ out }) => readDocuments(out),
    ],
  ]
}

function simulateUnderDeny(name, folder) {
  const policies = listFiles(folder).map((file) =>
    read(work, folder, file).replace('[Audit]', '[Deny]'),
  )
  const pods = writeObjects('known-and-unknown.json', createPods({ ...KNOWN, ...UNKNOWN }))
  return [`simulate ${writeProject(name, policies)} -f ${pods} -o json`, readVerdicts]
}

export async function checkPrinted() {
  // If `init` fails, the other checks still have to be reported.
  mkdirSync(path.join(work, WRITTEN), { recursive: true })
  await checkOutputs('printed', listPrintRows(), findMissing)
  for (const folder of isRecording ? [work, path.join(data, 'in')] : [])
    cpSync(path.join(work, WRITTEN), path.join(folder, STORED), { recursive: true })
  const rows = [
    simulateUnderDeny('printed-by-release', STORED),
    simulateUnderDeny('printed-today', WRITTEN),
  ]
  await checkOutputs('printed-verdicts', rows, findChanged)
}
