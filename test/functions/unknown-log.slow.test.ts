import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WorkerMetrics } from '#cli/commands/serve/metrics.ts'
import { formatSamples } from '#cli/common/metrics/samples.ts'
import { keylessSigner, type Signer, witnessed } from '#cli/emulators/publish/evidence.ts'
import { attest, type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, START, type World } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { createRelease, PODS, pair, startCluster } from './stale-webhooks-setup.ts'

useHeldTimers()

const sigstore = new LocalSigstore(START / 1000 - 60)
const trustedRoot = { value: JSON.stringify(sigstore.trustedRoot()) }
const SLSA = 'https://slsa.dev/provenance/v1'
const SIGNATURES = 'verifyImageSignatures(i, [attestors.a])'
const ATTESTATIONS = 'verifyAttestationSignatures(i, attestations.a, [attestors.a])'
const NAMED =
  /^[^|]*error: a transparency log is not in the trusted root, so .*unknown transparency log, with ID [0-9a-f]{16}; .*`countersign trust`/

let world: World
let pushes = 0
beforeAll(async () => {
  world = await createWorld()
})
afterAll(() => world.close())

type Log = 'v1' | 'unknown'

const SIGNERS = {
  key: {
    cosign: () => ({ key: { data: world.keys.release } }),
    ours: (rekor: Log) => witnessed(world.signers.release, sigstore, { rekor }),
    theirs: (rekor: Log) => witnessed(world.signers.other, sigstore, { rekor }),
  },
  keyless: {
    cosign: () => ({ keyless: { identities: [{ issuer: ISSUER, subject: SUBJECT }] } }),
    ours: (rekor: Log) => keylessSigner(sigstore, { rekor }),
    theirs: (rekor: Log) =>
      keylessSigner(sigstore, { rekor, leaf: { names: { uri: ['https://other.example'] } } }),
  },
}

async function push(signers: readonly Signer[], layout: SignatureLayout = 'tag') {
  const image = await world.push(`app-${pushes++}`, [])
  await signImage(image.target, image, signers, layout)
  return image
}

/** Creates a Pod under one policy. `counted` has the phases whose log line has the metric. */
async function create(image: string, cosign: object, condition: string, spec: object = {}) {
  const release = await createRelease(world, [
    policyDocument({
      matchConstraints: PODS,
      attestors: [{ name: 'a', cosign: { ...cosign, trustedRoot } }],
      attestations: [{ name: 'a', intoto: { type: SLSA } }],
      validationConfigurations: { required: false },
      validations: [{ expression: `images.containers.all(i, ${condition})`, message: 'no' }],
      ...spec,
    }),
  ])
  const { verdict, status } = await (await startCluster(world, pair(release, release)))(image)
  const lines = release.lines.filter(({ event }) => event === 'decision')
  const counted = lines.filter(({ unknownLogs }) => unknownLogs === 1).map(({ phase }) => phase)
  return { said: verdict === 'admitted' ? verdict : status.message, counted, lines, release }
}

describe.each(Object.entries(SIGNERS))('a %s signature in an unknown log', (_, signer) => {
  const { cosign, ours, theirs } = signer

  test.each([
    { name: 'is named in the denial', layout: 'tag', condition: `${SIGNATURES} > 0` },
    { name: 'does not pass a block list', layout: 'tag', condition: `${SIGNATURES} == 0` },
    { name: 'does not pass one as a bundle', layout: 'dsse', condition: `${SIGNATURES} == 0` },
  ] as const)('$name, even under Ignore', async ({ layout, condition }) => {
    const { tagged } = await push([ours('unknown')], layout)
    const { said, counted } = await create(tagged, cosign(), condition, { failurePolicy: 'Ignore' })
    expect(said).toMatch(NAMED)
    expect(counted).toEqual(['mutate', 'validate'])
  })

  test('does not pass a block list of attestations', async () => {
    const image = await world.push(`app-${pushes++}`, [])
    await attest(image.target, image, ours('unknown'), {
      predicateType: SLSA,
      predicate: {},
      layout: 'tag',
    })
    expect((await create(image.tagged, cosign(), `${ATTESTATIONS} == 0`)).said).toMatch(NAMED)
  })

  test('does not hide a later one in a known log', async () => {
    const unknown = Array.from({ length: 5 }, () => ours('unknown'))
    const { tagged } = await push([...unknown, ours('v1')])
    const created = await create(tagged, cosign(), `${SIGNATURES} > 0`)
    expect(created).toMatchObject({ said: 'admitted', counted: [] })
  })

  test.each([
    { name: 'is by somebody else', by: theirs, more: {} },
    { name: 'lacks a required annotation', by: ours, more: { annotations: { state: 'bad' } } },
  ])('is rejected if it $name', async ({ by, more }) => {
    const { tagged } = await push([by('unknown')])
    const created = await create(tagged, { ...cosign(), ...more }, `${SIGNATURES} > 0`)
    expect(created).toMatchObject({ said: expect.stringContaining('failed: no'), counted: [] })
  })
})

test('CloudWatch and Prometheus count an unknown log, also under Audit', async () => {
  const { cosign, ours } = SIGNERS.keyless
  const { tagged } = await push([ours('unknown')])
  const audit = { validationActions: ['Audit'] }
  const { said, lines, release } = await create(tagged, cosign(), `${SIGNATURES} > 0`, audit)
  expect(said).toBe('admitted')
  expect(JSON.stringify(lines.at(-1)?._aws)).toContain('"Name":"unknownLogs"')
  const metrics = new WorkerMetrics(release.config)
  const series = 'countersign_unknown_logs_total{cluster="prod",phase="validate"}'
  const read = async () => formatSamples([await metrics.read(0, undefined)])
  expect(await read()).toContain(`${series} 0\n`)
  for (const line of lines) metrics.count(line)
  expect(await read()).toContain(`${series} 1\n`)
})
