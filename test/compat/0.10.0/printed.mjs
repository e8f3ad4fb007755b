// The policy that `verify` prints for a GitHub signer, which requires the number of its account.
// A later version may write other expressions, so its policy and the release's are compared by what they do.
import { REGISTRY } from '../0.7.0/workloads.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { isRecording, read, work } from '../harness/workspace.mjs'
import {
  createPods,
  DEFAULT_DENY,
  json,
  nothing,
  run,
  SIGNER,
  storeInput,
  writeBoth,
  writeFiles,
  writeObjects,
  writeProjectWith,
} from './setup.mjs'
import { expectAdmitted, findWrong } from './workloads.mjs'

const STORED = 'printed/keyless.yaml'
const WRITTEN = 'mapped/keyless-today/vendor.yaml'
const EXTENDED = 'mapped/keyless-stored/vendor.yaml'

const TRUST = 'trust: [{mirror: "https://tuf.example.com", trustedRoot: ../keyless-root.json}]'

const writeTrusting = (name) =>
  writeProjectWith(name, [SIGNER, DEFAULT_DENY], `defaults: "0.10"\n${TRUST}`)

const verify = (tag, flags) =>
  [
    `verify ${REGISTRY}/keyless/app:${tag} --trusted-root keyless-root.json`,
    '--certificate-identity https://github.com/acme/shop/.github/workflows/release.yml@refs/heads/main',
    `--certificate-oidc-issuer https://token.actions.githubusercontent.com ${flags}`,
  ].join(' ')

/** The same workflow has signed `taken`, after another account took the vendor's name. */
const PODS = writeObjects(
  'keyless-pods.json',
  createPods({ 'next-release': ['keyless/app:2'], 'next-owner': ['keyless/app:taken'] }),
)

const simulate = (config) => [
  `simulate ${config} -f ${PODS} -o json`,
  expectAdmitted(['next-release']),
]

/** Each change gives the release's policy one finding, which is new in 0.10. */
function listLintRows() {
  const change = (edit) => {
    const [policy] = readYaml(read(work, STORED))
    policy.spec.matchConstraints.resourceRules[0].resources.push('pods/ephemeralcontainers')
    edit(policy.spec, policy.spec.attestors[0].cosign.keyless)
    return `${JSON.stringify(policy)}\n`
  }
  const expression = "object.spec.containers.exists(c, c.image.matches(':[0-9.]+$'))"
  const policies = {
    'by-name': change((spec) => (spec.matchConditions = [{ name: 'versions', expression }])),
    'any-event': change((_, keyless) => delete keyless.additionalExtensions.buildTrigger),
  }
  return Object.entries(policies)
    .flatMap(([name, policy]) => writeBoth(name, [policy], TRUST))
    .map((config) => [
      `lint ${config} --strict -o json`,
      (answer) => json(answer).findings.map(({ path }) => path),
    ])
}

/** The release's policy gets into a file of its own, because `--add-to` edits that. */
function listAddRows() {
  const config = writeTrusting('keyless-stored')
  writeFiles({ [EXTENDED]: read(work, STORED) })
  const add = `${config} --add-to ${EXTENDED}`
  return [
    [verify('taken', add), nothing],
    [
      verify('2', `--images ${REGISTRY}/keyless/app:* --images ${REGISTRY}/keyless/tools:* ${add}`),
      () =>
        readYaml(read(work, EXTENDED))[0]
          .spec.matchImageReferences.map(({ glob }) => glob)
          .sort(),
    ],
    simulate(config),
  ]
}

const print = (config, file) => verify('1', `${config} --print-policy --output-file ${file}`)

export async function checkPrinted() {
  if (isRecording) {
    await run(print(writeTrusting('keyless-first'), 'first.yaml'))
    storeInput(STORED, read(work, 'first.yaml'))
  }
  const today = writeTrusting('keyless-today')
  const readOwners = () => [
    ...new Set(
      readYaml(read(work, WRITTEN))[0].spec.attestors.map(
        ({ cosign }) => cosign.keyless.additionalExtensions.sourceRepositoryOwnerIdentifier,
      ),
    ),
  ]
  const rows = [
    [print(today, WRITTEN), readOwners],
    simulate(today),
    ...listAddRows(),
    ...listLintRows(),
  ]
  await checkOutputs('printed', rows, findWrong)
}
