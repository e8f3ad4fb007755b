// The exit codes and outputs of the commands that need no cluster.
import { createHash } from 'node:crypto'
import { json, nothing } from '../harness/answers.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readCsv, readXml, readYaml } from '../harness/formats.mjs'
import { GOOD, REGISTRY } from '../harness/images.mjs'
import { listWebhooks } from '../harness/objects.mjs'
import { findNewRights, listRights, readWithoutRules } from '../harness/rights.mjs'
import { toBundleKeys } from '../harness/setup.mjs'
import { createComparison, findChanged } from '../harness/shape.mjs'
import { parseLog, read, words, work } from '../harness/workspace.mjs'
import { CONFIG, listFiles, upgrade, varyConfig, WITH_MAP } from './setup.mjs'

const findMissing = createComparison({
  varying:
    /^(version|semanticVersion|countersign|token|ms|bytes|size|ageSeconds|time|timestamp|startTimeUtc|endTimeUtc|nanos|seconds|deployment|hash|uid|bundle|guid|cost|varCost|trace|expires)$|([bB]ytes|[bB]udget)$/,
  // The tokens of a new project.
  drawn: /(?<=\/v1\/prod\/)[^/]+/g,
})

const yaml = ({ out }) => readYaml(out)
const readConfig = (folder) => readYaml(read(work, folder, 'countersign.yaml'))[0]

/** A later version may check more, so the rules and expressions of policies are left out. */
const listLibrary = (answer) =>
  yaml(answer).map(({ kind, metadata, spec }) =>
    [kind, metadata.name, spec?.validationActions].join(' '),
  )

const EXCEPTIONS = 'exceptions: {clusterWide: [shop/node-agent]}'
/** It has ValidatingPolicies beside image reviews, so it takes the changelog's step for those. */
const FULL = upgrade('full/countersign.yaml', EXCEPTIONS, (text) =>
  text.replace('imageReview: true', 'imageReview: {policies: [signed]}'),
)
const LOGINS = upgrade('logins/countersign.yaml', EXCEPTIONS)
/** It has a scan and a block under default deny, the digest map, and a short name. */
const VENDORS = upgrade('0.9.0/countersign.yaml')
const MUTATING = upgrade('mutating/countersign.yaml')
const PUBLISHING = varyConfig('publishing', /$/, toBundleKeys(25116))
const WITHOUT_LIST = varyConfig('static', /replacements:.*/, '')
const TEST = 'test 0.1.0/tests --offline --plain-http 127.0.0.1:28000'
const IMAGES = '--images registry.example.com/shop/*'
const WORKFLOW = 'https://github.com/shop/web/.github/workflows/release.yaml@refs/heads/main'
const ISSUER = '--certificate-oidc-issuer https://token.actions.githubusercontent.com'
const verify = (image, flags) => `verify ${REGISTRY}/${image} --plain-http ${flags} -o json`

const RBAC = [
  ...words('sync replacements').map((task) => `rbac ${CONFIG} --cluster prod --for ${task}`),
  `rbac ${CONFIG} --cluster prod --for audit reports`,
  ...['', ' --for events', ' --for api', ' --for pull-secrets'].map(
    (task) => `rbac ${LOGINS} --cluster rancher${task}`,
  ),
  `rbac ${LOGINS} --cluster eks --for audit --name countersign-ci`,
]

const readProject = (folder) => (answer) => {
  const { pin, registries } = readConfig(folder)
  const [{ spec }] = readYaml(read(work, folder, 'policies/signed-images.yaml'))
  return { files: json(answer).files, pin, registries, attestors: spec.attestors }
}

const OUTPUTS = {
  policies: [
    // A later version may have more notes, which count as warnings.
    [
      `lint ${CONFIG} -o json`,
      (answer) => ({ ...json(answer), findings: undefined, warnings: undefined }),
    ],
    [`lint ${FULL}`, nothing],
    ['lint 0.1.0/faulty.yaml -o json', json],
    ['lint 0.1.0/faulty.yaml -o sarif', (answer) => json(answer).runs[0].results],
    ['lint no-such-file.yaml', nothing],
    [`${TEST} --pin -o json`, json],
    [`${TEST} --pin -o junit`, ({ out }) => readXml(out)],
    [`${TEST} -o json`, json],
    ['cel object.spec.containers.map(c,c.image) --object 0.1.0/seal/pod.json -o json', json],
    ['cel 1/0 -o json', json],
    [`bundle ${PUBLISHING} --key test.key --sequence 10 --out bundle.json -o json`, json],
    [`bundle ${PUBLISHING} --inspect bundle.json -o json`, json],
    [
      `bundle ${PUBLISHING} --inspect bundle/policies.json -o json`,
      (answer) => json(answer).verdict,
    ],
    ['library baseline', listLibrary],
    ['library restricted --action Deny --exclude-namespace lab --skip PSB-01', listLibrary],
    [
      'library good-practices --param allowedRegistries=ghcr.io/shop --param requiredLabels=team',
      listLibrary,
    ],
    ['library nothing', nothing],
  ],
  verify: [
    [verify(GOOD.own, '--key test.pub'), json],
    [verify(GOOD.own, '--policies mapped/policies/signed.yaml'), json],
    [verify('shop/web:unsigned', '--key test.pub'), json],
    [
      verify(GOOD.attested, '--type slsaprovenance1 --key test.pub').replace(
        'verify',
        '$&-attestation',
      ),
      json,
    ],
    [`verify ${REGISTRY}/${GOOD.own}`, nothing],
    ['trust --offline --out new-root.json -o json', (answer) => Object.keys(json(answer))],
  ],
  events: [
    ['report 0.1.0/log.ndjson -o json --fail-on fail --cluster prod --policy signed', json],
    ...words('policyreport openreports').map((format) => [
      `report 0.1.0/log.ndjson -o ${format}`,
      yaml,
    ]),
    ['report 0.1.0/log.ndjson -o sarif', (answer) => json(answer).runs[0].results],
    ['report 0.1.0/log.ndjson -o junit', ({ out }) => readXml(out)],
    ['report 0.1.0/log.ndjson -o csv', ({ out }) => readCsv(out)],
    ['report no-such-file.ndjson', nothing],
  ],
  projects: [
    [
      `init own-key ${IMAGES} --public-key release.pub --registry-login registry.example.com -o json`,
      readProject('own-key'),
    ],
    [
      `init workflow ${IMAGES} --certificate-identity ${WORKFLOW} ${ISSUER} -o json`,
      readProject('workflow'),
    ],
    ['init own-key', nothing],
    [
      'init pipeline --example pipeline',
      () => listFiles('pipeline').filter((file) => !file.startsWith('images/')),
    ],
    ['test pipeline/tests --config pipeline/countersign.yaml --pin --offline', nothing],
    [`build ${FULL} --out full/dist`, () => JSON.parse(read(work, 'full/dist/requirements.json'))],
    [`build ${FULL} --target cloudflare --out full/worker`, nothing],
    [
      `chart-values ${CONFIG}`,
      (answer) => Object.entries(yaml(answer)[0]).map(([key, value]) => `${key} ${typeof value}`),
    ],
    ...RBAC.map((line) => [line, readWithoutRules]),
    ...words('url static kustomize image-policy').map((flavour) => [
      `webhooks ${flavour === 'image-policy' ? FULL : WITHOUT_LIST} --cluster prod --token-file mapped/tokens/prod.token --flavour ${flavour} --out ${flavour}`,
      () => listFiles(flavour),
    ]),
    [`webhooks ${CONFIG} --cluster nobody --token-placeholder`, nothing],
    ...words('bash zsh fish').map((shell) => [
      `completion ${shell}`,
      ({ out }) => out.includes('countersign'),
    ]),
    ['--version', ({ out }) => /^\d+\.\d+\.\d+/.test(out)],
    ['no-such-command', nothing],
  ],
}

/** The digest stands for every byte of a text, and the URLs help to find a difference. */
const readExactly = ({ out }) => ({
  urls: Object.fromEntries(
    listWebhooks(readYaml(out)).map(({ name, clientConfig }) => [name, clientConfig.url]),
  ),
  sha256: createHash('sha256').update(out).digest('hex'),
})

const WEBHOOKS = [
  ...[CONFIG, WITH_MAP, MUTATING, FULL, VENDORS, `${VENDORS} --companion`].map(
    (config) => `${config} --cluster prod`,
  ),
  `${FULL} --cluster edge`,
  ...words('eks aks gke-autopilot openshift').map((name) => `${LOGINS} --cluster ${name}`),
].map((flags) => [`webhooks ${flags} --token-placeholder`, readExactly])

export async function checkCommands() {
  await checkOutputs('webhooks', WEBHOOKS, findChanged)
  for (const [file, rows] of Object.entries(OUTPUTS)) await checkOutputs(file, rows, findMissing)
  await checkOutputs(
    'rights',
    RBAC.map((line) => [line, listRights]),
    findNewRights,
  )
  const input = read(work, '0.1.0/cel.ndjson')
  await checkOutputs('cel', [['cel', ({ out }) => parseLog(out)]], findMissing, { input })
}
