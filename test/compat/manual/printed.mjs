// The policies, exceptions and blocks that `init`, `verify` and `audit` print. A later version may write other
// expressions, so they are compared by what they do.
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { json, nothing } from '../harness/answers.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { readYaml } from '../harness/formats.mjs'
import { BAD, GOOD, pin, REGISTRY } from '../harness/images.mjs'
import { createPods, listRunning, writeObjects } from '../harness/objects.mjs'
import { locateStored, read, work } from '../harness/workspace.mjs'
import {
  expectAdmitted,
  findMissing,
  findWrong,
  listFiles,
  varyConfig,
  writeProject,
} from './setup.mjs'

const WRITTEN = 'new/policies'

const TRUST = 'trust: [{mirror: "https://tuf.example.com", trustedRoot: ../keyless-root.json}]'

const KEYLESS = [
  '--trusted-root keyless-root.json',
  '--certificate-identity https://github.com/acme/shop/.github/workflows/release.yml@refs/heads/main',
  '--certificate-oidc-issuer https://token.actions.githubusercontent.com',
].join(' ')

const verify = (image, flags) => `verify ${REGISTRY}/${image} ${flags}`
const audit = (name, objects) => `audit -f ${writeObjects(`${name}.json`, objects)}`

const readDocuments = (text) =>
  readYaml(text).map(({ kind, metadata, spec }) => {
    const { validationActions, matchImageReferences, policyRefs, expiresAt } = spec
    // The comparison passes over whole timestamps.
    const expiresOn = expiresAt?.split('T')[0]
    return { kind, metadata, validationActions, matchImageReferences, policyRefs, expiresOn }
  })

function listPrintRows() {
  const config = varyConfig(
    'new',
    /^.*\n(defaults.*)\npolicies: policies/s,
    `$1\n${TRUST}\npolicies: ../${WRITTEN}`,
  )
  const readFile = (name) => () => readDocuments(read(work, WRITTEN, `${name}.yaml`))
  const print = (line, name) => [
    `${line} ${config} --output-file ${WRITTEN}/${name}.yaml`,
    readFile(name),
  ]
  const flags = '--key test.pub --print-policy'
  const legacy = createPods({ exempt: ['acme/tools:unsigned'] })
  return [
    [
      `init new --default-deny --images ${REGISTRY}/shop/* --public-key test.pub`,
      readFile('default-deny'),
    ],
    [
      `${audit('attested', listRunning(['attested']))} --print-policies ${config}`,
      ({ out }) => readDocuments(out),
    ],
    print(verify(GOOD.vendor, flags), 'acme'),
    print(verify(GOOD.attested, `--type slsaprovenance1 ${flags}`), 'built'),
    print(verify(GOOD['both-platforms'], flags), 'multi'),
    print(verify('keyless/app:1', `${KEYLESS} --print-policy`), 'keyless'),
    [verify('keyless/app:taken', `${KEYLESS} ${config} --add-to ${WRITTEN}/keyless.yaml`), nothing],
    [
      verify(BAD['second-key'], `--key second.pub ${config} --add-to ${WRITTEN}/acme.yaml`),
      nothing,
    ],
    print(`${audit('legacy-pods', legacy)} --print-exceptions --expires 2027-03-31`, 'exceptions'),
    print(
      `${audit('blocked', listRunning(['blocked']))} --image ${REGISTRY}/${BAD.blocked} --print-block`,
      'block',
    ),
  ]
}

const ADMITTED = {
  own: [GOOD.own],
  vendor: [GOOD.vendor],
  'added-key': [BAD['second-key']],
  attested: [GOOD.attested],
  'both-platforms': [GOOD['both-platforms']],
  'next-release': ['keyless/app:2'],
  exempt: ['acme/tools:unsigned'],
}

const DENIED = {
  unsigned: ['acme/app:unsigned'],
  'not-attested': [BAD['not-attested']],
  'one-platform': [BAD['one-platform']],
  // The same workflow has signed this, after another account took the vendor's name.
  'next-owner': ['keyless/app:taken'],
  'exempt-elsewhere': ['acme/tools:unsigned', 'default'],
  stranger: [BAD.stranger],
  blocked: [pin(BAD.blocked)],
}

function simulateUnderDeny() {
  const policies = listFiles(WRITTEN).map((file) =>
    read(work, WRITTEN, file).replace('[Audit]', '[Deny]'),
  )
  const pods = writeObjects('printed-pods.json', createPods({ ...ADMITTED, ...DENIED }))
  return [
    `simulate ${writeProject('printed', policies, TRUST)} -f ${pods} -o json`,
    expectAdmitted(Object.keys(ADMITTED)),
  ]
}

/** Each change gives the release's policy one finding. */
function listLintRows() {
  const change = (edit) => {
    const [policy] = readYaml(read(locateStored('0.10.0', 'in/printed/keyless.yaml')))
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
    .map(([name, policy]) => writeProject(name, [policy], TRUST))
    .map((config) => [
      `lint ${config} --strict -o json`,
      (answer) =>
        json(answer)
          .findings.filter(({ level }) => level !== 'note')
          .map(({ path }) => path),
    ])
}

export async function checkPrinted() {
  // If `init` fails, the other checks still have to be reported.
  mkdirSync(path.join(work, WRITTEN), { recursive: true })
  await checkOutputs('printed', listPrintRows(), findMissing)
  await checkOutputs('verdicts', [simulateUnderDeny(), ...listLintRows()], findWrong)
}
