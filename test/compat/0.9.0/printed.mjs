// The policies and the block that `verify` and `audit` print. A later version may write other
// expressions, so they are compared by what they do, as are those that the release printed.
import { mkdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { isRecording, read, work } from '../harness/workspace.mjs'
import {
  CONFIG,
  copyProject,
  createPods,
  findMissing,
  json,
  listFiles,
  nothing,
  storeInput,
  writeObjects,
} from './setup.mjs'
import {
  BAD,
  createBarePod,
  expectAdmitted,
  findWrong,
  GOOD,
  listRunning,
  NAMES,
} from './workloads.mjs'

const WRITTEN = 'mapped/today/printed'
const STORED = 'mapped/policies/printed'
const TODAY = copyProject('today')

const verify = (image, flags) => `verify ${REGISTRY}/${image} ${flags}`

const readDocuments = (text) =>
  readYaml(text).map(({ metadata, spec: { validationActions, matchImageReferences } }) => ({
    metadata,
    validationActions,
    matchImageReferences,
  }))

/** Under `--record`, this completes the project that the other checks use. */
export async function checkPrinting() {
  rmSync(path.join(work, WRITTEN), { recursive: true, force: true })
  mkdirSync(path.join(work, WRITTEN))
  const print = (line, name) => [
    `${line} ${TODAY} --output-file ${WRITTEN}/${name}.yaml`,
    () => readDocuments(read(work, WRITTEN, `${name}.yaml`)),
  ]
  const flags = '--key test.pub --print-policy'
  const audit = (name) => `audit -f ${writeObjects(`${name}.json`, listRunning([name]))}`
  const second = verify(BAD['second-key'], `--key second.pub --print-policy ${TODAY}`)
  const rows = [
    [`${audit('attested')} --print-policies ${TODAY}`, ({ out }) => readDocuments(out)],
    print(verify(GOOD.vendor, flags), 'acme'),
    print(verify(GOOD.attested, `--type slsaprovenance1 ${flags}`), 'built'),
    print(verify(GOOD['both-platforms'], flags), 'multi'),
    print(verify(GOOD['fresh-scan'], flags), 'scanned-app'),
    print(`${audit('blocked')} --image ${REGISTRY}/${BAD.blocked} --print-block`, 'block'),
    [second, ({ out }) => out],
    [`${second} --require-both`, ({ out }) => readDocuments(out)],
    [
      `verify-attestation ${REGISTRY}/${GOOD.attested} --type slsaprovenance1 --key test.pub --allow-certificate-chain --plain-http -o json`,
      json,
    ],
  ]
  await checkOutputs('printed', rows, findMissing)
  for (const file of isRecording ? listFiles(WRITTEN) : [])
    storeInput(`${STORED}/${file}`, read(work, WRITTEN, file))
}

/** `--add-to` has to recognize the release's policy as a printed one. */
function listAddRows() {
  const config = copyProject('extended')
  const add = `${config} --add-to mapped/extended/printed/acme.yaml`
  const pods = createPods({
    'first-key': [GOOD.vendor],
    'second-key': [BAD['second-key']],
    unsigned: ['acme/app:unsigned'],
    'added-image': ['acme/tools:signed'],
    'added-image-unsigned': ['acme/tools:unsigned'],
  })
  return [
    [verify(BAD['second-key'], `--key second.pub ${add}`), nothing],
    [verify('acme/tools:signed', `--images ${REGISTRY}/acme/tools:* ${add}`), nothing],
    [
      `simulate ${config} -f ${writeObjects('extended.json', pods)} -o json`,
      expectAdmitted(['first-key', 'second-key', 'added-image']),
    ],
  ]
}

export async function checkVerdicts() {
  const simulate = (config, file, names) => [
    `simulate ${config} -f ${writeObjects(file, names.map(createBarePod))} -o json`,
    expectAdmitted(Object.keys(GOOD)),
  ]
  const rows = [
    simulate(CONFIG, 'all-pods.json', NAMES),
    simulate(TODAY, 'vendor-pods.json', [
      'copy',
      'forged-copy',
      'attested',
      'not-attested',
      'both-platforms',
      'one-platform',
      'blocked',
    ]),
    ...listAddRows(),
  ]
  await checkOutputs('verdicts', rows, findWrong)
}
