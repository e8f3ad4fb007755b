// What `defaults: "0.8"` and `exceptions.maxDays` mean.
import { checkOutputs } from '../harness/checks.mjs'
import { findChanged } from '../harness/shape.mjs'
import {
  CONFIG,
  DEFAULT_DENY,
  nothing,
  SIGNER,
  varyConfig,
  writeFiles,
  writeProject,
} from './setup.mjs'

const FLUX_VARIABLE = `\${TEAM}`
const withGlob = (text) => SIGNER.replace('/shop/', `/${text}/`)
const IN_MESSAGE = SIGNER.replace('the release key', FLUX_VARIABLE)

const WITH_VARIABLES = {
  flux: withGlob(FLUX_VARIABLE),
  helm: withGlob('{{ .Values.team }}'),
  envsubst: withGlob('$TEAM'),
  'in-message': IN_MESSAGE,
  literal: IN_MESSAGE.replace(
    'metadata:',
    'metadata:\n  annotations: {kustomize.toolkit.fluxcd.io/substitute: disabled}',
  ),
}

const writeOlderConfig = (folder) =>
  varyConfig(`${folder}-0.7`, /"0.8"\npolicies:.*/, `"0.7"\npolicies: ${folder}`)

const listVariableLines = ([name, policy]) => [
  `lint ${writeProject(name, [policy])}`,
  `lint ${writeOlderConfig(name)}`,
]

function listFolderLines() {
  writeFiles({
    'given/signed.yaml': SIGNER,
    'given/omitted.yaml': SIGNER.replace('name: signed', 'name: omitted'),
    'given/kustomization.yaml': 'resources: [signed.yaml]\n',
  })
  return [CONFIG, writeOlderConfig('policies')].map((config) => `lint given ${config}`)
}

/** The commands' clock stands at 2026-12-27. */
function listExpiryLines() {
  const limit = (name, field) =>
    writeProject(name, [SIGNER, DEFAULT_DENY + field], 'exceptions: {maxDays: 30}')
  const endless = limit('endless', '')
  return [
    `lint ${limit('in-29-days', '  expiresAt: "2027-01-25T06:00:00Z"\n')}`,
    `lint ${limit('in-31-days', '  expiresAt: "2027-01-27T06:00:00Z"\n')}`,
    `lint ${endless}`,
    `build ${endless} --out endless`,
  ]
}

export async function checkConfigs() {
  const lines = [
    ...Object.entries(WITH_VARIABLES).flatMap(listVariableLines),
    ...listFolderLines(),
    ...listExpiryLines(),
  ]
  const rows = lines.map((line) => [line, nothing])
  await checkOutputs('configs', rows, findChanged)
}
