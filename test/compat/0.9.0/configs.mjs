// What each row of `defaults: "0.9"` means, and that "0.8" selects none of them.
import { readWebhooks } from '../0.7.0/commands.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { read, work } from '../harness/workspace.mjs'
import {
  BUNDLE_KEYS,
  createSigner,
  DEFAULT_DENY,
  json,
  nothing,
  readCluster,
  readPolicy,
  SIGNER,
  toTrial,
  varyConfig,
  writeObjects,
  writeProject,
} from './setup.mjs'
import { createBarePod, expectAdmitted, findWrong, listRunning } from './workloads.mjs'

const SCAN = readPolicy('scanned')
const SIX_SIGNERS = [SIGNER, ...['a', 'b', 'c', 'd', 'e'].map(createSigner)]

/** Returns the flags of a project's configs with "0.9" and with "0.8". */
const writeBoth = (name, documents, keys = '') => [
  writeProject(name, documents, keys),
  varyConfig(`${name}-0.8`, /"0.9"\npolicies:.*/, `"0.8"\npolicies: ${name}\n${keys}`),
]

const simulate = (config, pod) =>
  `simulate ${config} -f ${writeObjects(`${pod}-pod.json`, [createBarePod(pod)])} -o json`

const annotate = (policy, annotation) =>
  policy.replace('metadata:', `metadata:\n  annotations: {countersign.dev/${annotation}}`)

function listSignerRows() {
  // Without its comparison with the time, which another row of the defaults is about.
  const anyScan = SCAN.replace(/ {4}- expression: >-.*/s, '')
  const [current, older] = writeBoth('any-scan', [DEFAULT_DENY, anyScan])
  const annotated = writeProject('annotated', [DEFAULT_DENY, annotate(anyScan, 'signer: scan')])
  return [
    [simulate(current, 'only-scanned'), expectAdmitted([])],
    [simulate(older, 'only-scanned'), expectAdmitted(['only-scanned'])],
    [simulate(annotated, 'only-scanned'), expectAdmitted(['only-scanned'])],
  ]
}

const selectByLabel = (policy) =>
  policy.replace('matchConstraints:', '$&\n    namespaceSelector: {matchLabels: {team: shop}}')

const listUrlRows = () =>
  [
    ...writeBoth('six', SIX_SIGNERS),
    writeProject('five', SIX_SIGNERS.slice(1)),
    writeProject('six-never-stale', SIX_SIGNERS, 'staleWebhooks: deny'),
    // Only signers that select namespaces by labels are named in the URL of a trial.
    writeProject('six-by-labels', [...SIX_SIGNERS, toTrial(DEFAULT_DENY)].map(selectByLabel)),
  ].map((config) => [`webhooks ${config} --cluster prod --token-placeholder`, readWebhooks])

const listRefusalRows = () =>
  [
    ...writeBoth('emptied', [SIGNER, DEFAULT_DENY.replace(/images: .*/, 'images: []')]),
    writeProject('unknown-attestation', [annotate(SCAN, 'signer: provenance')]),
    writeProject('unknown-platforms', [annotate(SIGNER, 'platforms: any')]),
    writeProject('reserved-name', [createSigner('a.short.countersign.dev')]),
    writeProject('variable', [SIGNER.replace('/shop/', '/$TEAM/')]),
  ].map((config) => [`lint ${config}`, nothing])

function readOutcomeNames(answer) {
  const { annotations } = json(answer).requests[0].object.metadata
  return Object.keys(JSON.parse(annotations['kyverno.io/image-verification-outcomes'])).sort()
}

const listOutcomeRows = () =>
  writeBoth('two', SIX_SIGNERS.slice(0, 2)).map((config) => [
    simulate(config, 'own'),
    readOutcomeNames,
  ])

const listTimeRows = () =>
  writeBoth('recent-scan', [SCAN]).map((config) => [
    `audit ${config} -f ${writeObjects('fresh-scan.json', listRunning(['fresh-scan']))} -o json`,
    (answer) => readCluster(answer).replacements.comeBack,
  ])

const listBundleRows = () =>
  writeBoth('similar', SIX_SIGNERS, BUNDLE_KEYS).map((config, index) => [
    `bundle ${config} --key test.key --out similar-${index}.json`,
    () => {
      const { payload } = JSON.parse(read(work, `similar-${index}.json`))
      return { hasLike: JSON.parse(atob(payload)).policies.some((each) => 'like' in each) }
    },
  ])

export async function checkConfigs() {
  const rows = [
    ...listSignerRows(),
    ...listUrlRows(),
    ...listRefusalRows(),
    ...listOutcomeRows(),
    ...listTimeRows(),
    ...listBundleRows(),
  ]
  await checkOutputs('configs', rows, findWrong)
}
