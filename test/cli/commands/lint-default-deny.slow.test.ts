import { afterAll, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { ask } from '#test/fakes/ask.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type KeyName, type PushedImage, podWith } from '#test/fakes/world.ts'
import {
  AUDIT,
  by,
  connect,
  createDocuments,
  deploy,
  forEvery,
} from '#test/functions/default-deny/setup.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import { saved } from './saved-project.ts'

const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'

const world = await createWorld()
const { host } = world.registry
const { signer, shopWith, blockList, defaultDeny } = createDocuments(world)

/** Pushes an image with a clean scan, since the scanner attests whatever is pushed. */
async function push(name: string, signers: KeyName[], builder?: KeyName): Promise<PushedImage> {
  const image = await world.push(name, signers)
  const add = (key: KeyName, predicateType: string) =>
    attest(image.target, image, world.signers[key], {
      predicateType,
      predicate: {},
      layout: 'dsse',
    })
  await add('other', SCAN)
  if (builder) await add(builder, PROVENANCE)
  return image
}

const [signed, unsigned, stranger] = await Promise.all([
  push('vendor/db', ['release'], 'release'),
  push('vendor/unsigned', []),
  push('stranger/tool', []),
])

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

const shop = signer('shop', 'release')
const vendor = (spec: object = {}) => signer('vendor', 'release', spec)
const { matchConstraints, matchConditions } = shop.spec
const [POD_RULE, ...WORKLOAD_RULES] = matchConstraints.resourceRules
const matching = (more: object) => ({ matchConstraints: { ...matchConstraints, ...more } })
const selecting = (matchLabels: object) => matching({ namespaceSelector: { matchLabels } })
const inNamespace = (name: string) => selecting({ 'kubernetes.io/metadata.name': name })
const OUTSIDE_LAB = matching({
  namespaceSelector: { matchExpressions: [{ key: 'lab', operator: 'DoesNotExist' }] },
})
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const OPTIONAL = { validationConfigurations: { required: false } }
const globs = (...all: string[]) => ({
  matchImageReferences: all.map((glob) => ({ glob: `${host}/${glob}` })),
})

const BUILT = 'verifyAttestationSignatures(i, attestations.built, [attestors.release]) > 0'
const SCANNED = 'verifyAttestationSignatures(i, attestations.scan, [attestors.other]) > 0'

/** A policy for the vendor's images, each of which has to pass the test. */
function attesting(name: string, check: string, spec: object = {}, annotation?: string) {
  const attestations = [
    { name: 'built', intoto: { type: PROVENANCE } },
    { name: 'scan', intoto: { type: SCAN } },
  ].filter((each) => check.includes(`attestations.${each.name}`))
  const document = shopWith([], { ...globs('vendor/*'), attestations, ...forEvery(check), ...spec })
  const annotations = annotation && { 'countersign.dev/signer': annotation }
  return { ...document, metadata: { name, ...(annotations && { annotations }) } }
}
const built = (spec?: object, annotation?: string) => attesting('built', BUILT, spec, annotation)
const scanned = (spec?: object) => attesting('scanned', SCANNED, spec)

interface Project {
  /** Beside `shop`, and beside default deny unless they have one. */
  policies: { metadata: { name: string } }[]
  cluster?: object
}

const API = { api: { server: 'https://api.example.com', tokenEnv: 'API_TOKEN' } }

function listDocuments({ policies }: Project) {
  const hasOwn = policies.some(({ metadata }) => metadata.name === 'default-deny')
  return [shop, ...policies, ...(hasOwn ? [] : [defaultDeny()])]
}

function save(project: Project) {
  const files = listDocuments(project).map((each) => [
    `policies/${each.metadata.name}.json`,
    JSON.stringify(each),
  ])
  const config = {
    policies: 'policies',
    endpoint: 'https://admission.shop.internal',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: ['a'.repeat(64)], ...project.cluster }],
  }
  return saved({ 'countersign.yaml': JSON.stringify(config), ...Object.fromEntries(files) })
}

/** The warnings and notes about default deny. */
async function lint(project: Project): Promise<string[]> {
  const { out, err } = await (await save(project)).run('lint @')
  expect(out).toContain('no errors')
  return (out + err).split('\n').filter((line) => /default deny|policy default-deny/.test(line))
}

/** Whether a Pod and a Deployment with each image are admitted. The functions can read the namespace. */
async function admit(project: Project, images: readonly PushedImage[]) {
  const deployed = await deploy(world, listDocuments(project), {
    cluster: project.cluster ?? {},
  })
  const { deployment, platform } = deployed
  const withApi = {
    ...platform,
    env: { ...platform.env, API_TOKEN: 'token' },
    fetch: async (url: string, init: RequestInit) =>
      url.startsWith(API.api.server)
        ? Response.json(storedNamespace('shop'))
        : platform.fetch(url, init),
  }
  const app = createApp(deployment, withApi, ALL_PHASES)
  const post = (url: string, body: JsonObject) => {
    const headers = { 'content-type': 'application/json' }
    return ask(app, url, { method: 'POST', headers, body: stringifyJson(body) }, {})
  }
  const send = await connect(world, { ...deployed, post }, deployed)
  const admitted = images.map(async ({ pinned }) => {
    const template: JsonObject = JSON.parse(JSON.stringify(workload('Deployment', pinned)))
    const objects = [podWith([pinned]), withMetadata(template, { namespace: 'shop' })]
    return Promise.all(objects.map(async (each) => (await send(each)).isAdmitted))
  })
  return Promise.all(admitted)
}

// biome-ignore format: one row per line
testVariants<[string, Project]>([
  ['signers that deny', { policies: [vendor()] }],
  ['a signer on trial, while it is on trial', { policies: [vendor(AUDIT), defaultDeny(AUDIT)] }],
  ['a block list with a webhook of its own', { policies: [blockList('release', { failurePolicy: 'Ignore' })] }],
  ['a signer with a timeout and another failurePolicy', { policies: [vendor({ ...TIMEOUT, failurePolicy: 'Ignore' })] }],
  ['a signer without match conditions', { policies: [vendor({ matchConditions: [] })] }],
  ['signers that skip updates without a new image, if it does not', { policies: [defaultDeny({ matchConditions: [] })] }],
  ['signers for all namespaces, if it has only some', { policies: [defaultDeny(OUTSIDE_LAB)] }],
  ['a signer that is limited to one namespace', { policies: [vendor(inNamespace('lab'))] }],
  ['a signer that selects by label in another webhook', { policies: [vendor({ ...OUTSIDE_LAB, webhookConfiguration: { timeoutSeconds: 15 } }), defaultDeny(OUTSIDE_LAB)] }],
  ['a signer that selects by a label that the functions can read', { policies: [vendor(OUTSIDE_LAB)], cluster: API }],
  ['a signer that selects by label in its webhook', { policies: [vendor(OUTSIDE_LAB), defaultDeny(OUTSIDE_LAB)] }],
  ['a signer on trial in other namespaces', { policies: [vendor({ ...AUDIT, ...inNamespace('lab') }), defaultDeny(inNamespace('shop'))] }],
  ['a signer on trial for other images', { policies: [vendor(AUDIT), defaultDeny({ matchImageReferences: [{ glob: 'example.com/*' }] })] }],
  ['a signer on trial whose images another signer covers', { policies: [vendor({ ...AUDIT, ...globs('shop/{api,web}:*') })] }],
  ['a signer for Pods whose workloads autogen adds', { policies: [vendor(matching({ resourceRules: [{ ...POD_RULE, resources: ['pods'] }] })), defaultDeny(matching({ resourceRules: [{ ...POD_RULE, resources: ['pods'] }, ...WORKLOAD_RULES] }))] }],
  ['a signer that wants a scan too', { policies: [attesting('both', `${by('release')} > 0 && ${SCANNED}`)] }],
  ["a scan of a signer's images", { policies: [vendor(), scanned()] }],
  ["a scan of a signer's images in another webhook", { policies: [vendor(), scanned(TIMEOUT)] }],
], oneIn(3))('has nothing to say about a default-deny policy beside %s', async (_, project) => {
  expect(await lint(project)).toEqual([])
})

const DENIES = 'policy default-deny denies the images of policy vendor, even signed ones'
const SIGNED: Project = { policies: [vendor()] }

interface Advice {
  before: Project
  says: RegExp
  /** The project once the advice has been followed to the letter. */
  after: Project
  /** What is wrong before: a signed workload is denied, or an unsigned one admitted. */
  harm: 'denies' | 'admits' | 'none yet'
}

describeVariants<[string, Advice]>(
  [
    [
      'a signer on trial',
      {
        before: { policies: [vendor(AUDIT)] },
        says: RegExp(`warning: spec.validationActions: ${DENIES}, .* of vendor to \\[Deny\\]`),
        after: SIGNED,
        harm: 'denies',
      },
    ],
    [
      'a signer with an objectSelector',
      {
        before: { policies: [vendor(matching({ objectSelector: { matchLabels: { a: 'b' } } }))] },
        says: /warning: .*objectSelector: .* in an outage: remove that selector from vendor/,
        after: SIGNED,
        harm: 'denies',
      },
    ],
    [
      'a signer with one more match condition',
      {
        before: {
          policies: [
            vendor({
              matchConditions: [
                ...matchConditions,
                { name: 'labelled', expression: 'object.metadata.?labels.a.hasValue()' },
              ],
            }),
          ],
        },
        says: /warning: spec.matchConditions: .* labelled, .* in an outage: remove that condition from vendor/,
        after: SIGNED,
        harm: 'denies',
      },
    ],
    [
      'a signer without the rules for workloads',
      {
        before: { policies: [vendor(matching({ resourceRules: [POD_RULE] }))] },
        says: /warning: .*: add rules to vendor for every CREATE and UPDATE of daemonsets.apps, deployments.apps, replicasets.apps, statefulsets.apps, cronjobs.batch, jobs.batch$/,
        after: SIGNED,
        harm: 'denies',
      },
    ],
    [
      'a signer that relies on autogen and misses ReplicationControllers',
      {
        before: {
          policies: [vendor(matching({ resourceRules: [{ ...POD_RULE, resources: ['pods'] }] }))],
        },
        says: /warning: .*: add rules to vendor .* of replicationcontrollers, .*deployments.apps, .*jobs.batch$/,
        after: SIGNED,
        harm: 'none yet',
      },
    ],
    [
      'a signer that excludes some workloads',
      {
        before: { policies: [vendor(matching({ excludeResourceRules: WORKLOAD_RULES }))] },
        says: /warning: .*deployments.apps, .*: remove those excludeResourceRules from vendor$/,
        after: SIGNED,
        harm: 'denies',
      },
    ],
    [
      'provenance without the annotation',
      {
        before: { policies: [built()] },
        says: /warning: .* names a signer for \S+\/vendor\/\*, .* countersign.dev\/signer: built$/,
        after: { policies: [built({}, 'built')] },
        harm: 'denies',
      },
    ],
    [
      'provenance beside a scan, of which only the first may be annotated',
      {
        before: { policies: [attesting('built', `${SCANNED} && ${BUILT}`)] },
        says: /warning: .* countersign.dev\/signer: built$/,
        after: { policies: [attesting('built', `${SCANNED} && ${BUILT}`, {}, 'built')] },
        harm: 'denies',
      },
    ],
    [
      'images that have only a scan',
      {
        before: { policies: [scanned()] },
        says: /warning: (?!.*annotation).*: to admit those images, add a policy that requires their maker's signature/,
        after: { policies: [scanned(), vendor()] },
        harm: 'denies',
      },
    ],
    [
      'a scan of more images than have a signer',
      {
        before: { policies: [vendor(), scanned(globs('*'))] },
        says: /warning: (?!.*annotation).* If they should stay denied, set validationConfigurations.required: false/,
        after: { policies: [vendor(), scanned({ ...globs('*'), ...OPTIONAL })] },
        harm: 'none yet',
      },
    ],
    [
      'provenance in another webhook',
      {
        before: { policies: [built(TIMEOUT)] },
        says: /warning: .* countersign.dev\/signer: built$/,
        after: { policies: [built(TIMEOUT, 'built')] },
        harm: 'denies',
      },
    ],
    [
      'a scan that was added to the default-deny policy itself',
      {
        before: { policies: [vendor(), attesting('default-deny', SCANNED, globs('*'))] },
        says: /warning: .* is no default-deny policy, .* a policy of their own, with required: false$/,
        after: { policies: [vendor(), scanned({ ...globs('*'), ...OPTIONAL })] },
        harm: 'admits',
      },
    ],
  ],
  ([name], at) => at % 4 === 0 || name.startsWith('provenance without'),
)('%s', (_, { before, says, after, harm }) => {
  test('is named, with what to change', async () => {
    expect(await lint(before)).toEqual([expect.stringMatching(says)])
    const [ofSigned = [], ofStranger = []] = await admit(before, [signed, stranger])
    expect({ denies: ofSigned.includes(false), admits: ofStranger.includes(true) }).toEqual({
      denies: harm === 'denies',
      admits: harm === 'admits',
    })
  })

  test('needs no other change, and then only the signed image runs', async () => {
    expect(await lint(after)).toEqual([])
    expect(await admit(after, [signed, unsigned, stranger])).toEqual([
      [true, true],
      [false, false],
      [false, false],
    ])
  })
})

// biome-ignore format: one row per line
test.each<[string, Project, string]>([
  ['what a trial will deny', { policies: [vendor(OUTSIDE_LAB), defaultDeny(AUDIT)] }, 'would deny the images of this policy'],
  ['a signer of whose images another covers only some', { policies: [vendor({ ...AUDIT, ...globs('shop/*', 'vendor/*') })] }, DENIES],
  ['a signer whose images another covers in only one namespace', { policies: [vendor(AUDIT), signer('lab', 'release', { ...globs('vendor/*'), ...inNamespace('lab') })] }, DENIES],
  ['a signer whose expression another may or may not cover', { policies: [vendor({ ...AUDIT, matchImageReferences: [{ expression: "ref.contains('/shop/')" }] })] }, DENIES],
])('warns of %s', async (_, project, text) => {
  const lines = await lint(project)
  expect(lines).toEqual([expect.stringMatching(/^@\/policies\/\w+\.json:1:\d+: warning: /)])
  expect(lines[0]).toContain(text)
})

test.each<[string, Project['policies'][number], string]>([
  [
    'a policy that requires a signature',
    attesting('both', `${by('release')} > 0 && ${BUILT}`, {}, 'built'),
    'default deny counts only that',
  ],
  [
    'a namespaced policy',
    {
      ...built(),
      ...{ kind: 'NamespacedImageValidatingPolicy' },
      metadata: { ...built({}, 'built').metadata, ...{ namespace: 'shop' } },
    },
    'default deny counts no namespaced policy',
  ],
])('notes that the annotation has no effect on %s', async (_, policy, text) => {
  const notes = await lint({ policies: [policy] })
  expect(notes.filter((each) => each.includes('countersign.dev/signer'))).toEqual([
    expect.stringMatching(`^note: .*countersign.dev/signer has no effect, because .*${text}$`),
  ])
})

test.each(['build --out @/dist --target aws', 'chart-values'])(
  '%s warns of a signer on trial too',
  async (line) => {
    const { run } = await save({ policies: [vendor(AUDIT)] })
    const { err } = await run(`${line} --config @/countersign.yaml`)
    expect(err).toContain(`spec.validationActions: ${DENIES}`)
  },
)
