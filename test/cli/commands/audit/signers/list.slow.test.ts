import { generateKeyPairSync } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { keylessSigner, localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { objectAt } from '#shared/json/fields.ts'
import { countersign } from '#test/cli/harness.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { runningPod } from '#test/fakes/running.ts'
import { certificateOf } from '#test/fakes/signers.ts'
import { policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { testMirrors } from './mirrors.ts'
import {
  audit,
  byRun,
  DOWN,
  folder,
  list,
  MIRROR,
  podOf,
  push,
  sigstore,
  useProject,
  world,
  writeProject,
} from './project.ts'

useProject()

const leaf = certificateOf({})

/** A policy whose one attestor has these fields. */
const trusting = (fields: object) =>
  policyText(world.keys).replace(
    / {4}- name: release[\s\S]*?true\}/,
    () => `    - ${JSON.stringify({ name: 'release', ...fields })}`,
  )

describe('the status of an image', () => {
  test.each(['tag', 'dsse', 'oci11'] as const)('is found in layout %s', async (layout) => {
    const { release, other } = world.signers
    const images = []
    for (const signers of [[byRun()], [release], [other], [other, release, byRun()], []])
      images.push(await push(signers, layout))
    const report = await list(images.map((image) => podOf(image)))
    const found = images.map(({ digest }) => report.images.find((each) => each.digest === digest))
    const [identities, attestors] = [['acme_shop_release'], ['signed/release']]
    expect(found).toMatchObject([
      { status: 'keyless', identities, attestors: [], notes: [] },
      { status: 'known-key', identities: [], attestors, notes: [] },
      { status: 'unknown-key', identities: [], attestors: [] },
      { status: 'keyless', identities, attestors, notes: [expect.stringMatching(/unknown key/)] },
      { status: 'unsigned', notes: [] },
    ])
    expect(report.exitCode).toBe(0)
  })

  testVariants(
    [
      ['of another Sigstore', () => keylessSigner(new LocalSigstore(sigstore.signedAt), { leaf })],
      ['without a log entry', () => keylessSigner(sigstore, { leaf, rekor: 'none' })],
      ['with a forged SCT', () => keylessSigner(sigstore, { leaf: { ...leaf, sct: 'forged' } })],
      ['of another key', () => ({ ...byRun(), sign: world.signers.other.sign })],
    ],
    oneIn(3),
  )('is unverified for a certificate %s, whose name is not shown', async (_, signer) => {
    const report = await list([podOf(await push([signer()]))])
    expect(report).toMatchObject({ identities: [], images: [{ status: 'unverified' }] })
    expect(JSON.stringify(report)).not.toContain('acme/shop')
  })

  test('is unknown for a trusted certificate in an unknown log, which is named', async () => {
    const report = await list([
      podOf(await push([keylessSigner(sigstore, { leaf, rekor: 'unknown' })])),
    ])
    const errors = [expect.stringContaining('unknown transparency log')]
    expect(report).toMatchObject({
      exitCode: 2,
      identities: [],
      images: [{ status: 'unknown', errors }],
    })
  })

  test('is unverified for a signature of another image', async () => {
    const [image, other] = [await push([]), await push([])]
    const [signed] = await signImage(image.target, other, [byRun()], 'tag')
    const url = `${image.target.url}/v2/${image.target.repository}/manifests`
    const body = await (await fetch(`${url}/${signed?.digest}`)).text()
    const headers = { 'content-type': `${signed?.mediaType}` }
    await fetch(`${url}/${image.digest.replace(':', '-')}.sig`, { method: 'PUT', headers, body })
    expect((await list([podOf(image)])).images).toMatchObject([
      { status: 'unverified', notes: [expect.stringContaining(`payload is for "${other.digest}`)] },
    ])
  })

  test('names a known key whose attestor wants more than the signature', async () => {
    const cosign = { key: { data: world.keys.release }, tuf: { mirror: MIRROR } }
    const image = await push([world.signers.release])
    expect((await list([podOf(image)], { policies: [trusting({ cosign })] })).images).toMatchObject(
      [
        {
          status: 'unverified',
          notes: [expect.stringContaining('with the key of signed/release')],
        },
      ],
    )
  })

  test('names exactly the keyless attestors that verify, among those of many vendors', async () => {
    const attestors = Array.from({ length: 20 }, (_, at) => {
      const subjectRegExp = `^https://github.com/vendor-${at === 19 ? 3 : at}/${at === 19 ? '.*' : ''}`
      const keyless = { identities: [{ issuer: leaf.issuer, subjectRegExp }] }
      return { name: `vendor${at}`, cosign: { keyless, tuf: { mirror: MIRROR } } }
    })
    const images = []
    for (const owner of ['vendor-3', 'vendor-12', 'stranger'])
      images.push(await push([byRun({ repository: `${owner}/shop` })]))
    const policies = [JSON.stringify(policyDocument({ attestors }, 'vendors'))]
    const report = await list(
      images.map((image) => podOf(image)),
      { policies },
    )
    expect(
      images.map(({ digest }) => report.images.find((each) => each.digest === digest)),
    ).toMatchObject([
      { status: 'keyless', attestors: ['vendors/vendor3', 'vendors/vendor19'] },
      { status: 'keyless', attestors: ['vendors/vendor12'] },
      { status: 'keyless', attestors: [] },
    ])
  })

  test('tells known from unknown Notary signers', async () => {
    const chains = ['ours', 'theirs'].map((name) => {
      const root = mintRoot({
        subject: NOTARY_NAME(`${name} root`),
        keyName: name,
      })
      return [mint({ issuer: root, subject: NOTARY_NAME(name) }), root]
    })
    const policies = [trusting({ notary: { certs: { value: pemOf(chains[0]![1]!) } } })]
    const found = []
    for (const chain of chains) {
      const image = await push([])
      await signNotary(image.target, image.descriptor, chain)
      found.push(...(await list([podOf(image)], { policies })).images)
    }
    expect(found).toMatchObject([{ status: 'known-key' }, { status: 'unknown-key' }])
  })

  test("finds signatures in an attestor's own repository, and cannot tell without it", async () => {
    const image = await push([])
    const target = { ...image.target, repository: 'signatures' }
    await signImage(target, image, [world.signers.release], 'tag')
    const source = { repository: `${world.registry.host}/signatures` }
    const cosign = {
      key: { data: world.keys.release },
      ctlog: { insecureIgnoreTlog: true },
      source,
    }
    const run = () => list([podOf(image)], { policies: [trusting({ cosign })] })
    expect((await run()).images).toMatchObject([{ status: 'known-key' }])
    world.registry.failures.add(DOWN, { on: /v2\/signatures/ })
    expect(await run()).toMatchObject({ exitCode: 2, images: [{ status: 'unknown' }] })
  })

  test("uses the trust settings of the project's attestors only where no root verifies", async () => {
    const identities = [{ issuer: 'https://id.test', subject: 'dev@example.com' }]
    const root = JSON.stringify({ ...sigstore.trustedRoot(), ctlogs: [] })
    const settings = { trustedRoot: { value: root }, ctlog: { insecureIgnoreSCT: true } }
    const policies = [trusting({ cosign: { keyless: { identities }, ...settings } })]
    const printed = async (options: object) => {
      const image = await push([keylessSigner(sigstore, { leaf: { ...leaf, ...options } })])
      const { keyless: _, ...fields } = (await list([podOf(image)], { policies })).identities[0]!
        .attestor.cosign
      return fields
    }
    expect(await printed({})).toEqual({ tuf: { mirror: MIRROR } })
    expect(await printed({ sct: 'none' })).toEqual(settings)
  })

  test("is that of the signed index if the node reports a platform's manifest", async () => {
    const { target, reference } = await push([])
    const { index, platforms } = await pushMultiArchImage(target, { text: 'multi', tag: '2' })
    await signImage(target, { descriptor: index, reference }, [byRun()], 'tag')
    const pod = runningPod('web', [[`${reference}:2`, `${reference}@${platforms.arm64.digest}`]])
    expect((await list([pod])).images).toMatchObject([{ status: 'keyless', digest: index.digest }])
    const other = runningPod('api', [[`${reference}:2`, `${reference}@${index.digest}`]])
    expect((await list([pod, other])).images).toMatchObject([{ status: 'keyless', pods: 2 }])
    world.registry.failures.add(DOWN, { on: /manifests\/2$/ })
    expect((await list([pod])).images).toMatchObject([{ status: 'unknown' }])
  })

  test('is not that of the image to which its tag has moved', async () => {
    const image = await push([])
    const descriptor = await pushImage(image.target, { text: 'newer', tag: '1.0' })
    await signImage(image.target, { ...image, descriptor }, [byRun()], 'tag')
    const { digest } = image
    expect((await list([podOf(image)])).images).toMatchObject([{ status: 'unsigned', digest }])
  })
})

describe('what cannot be told is never unsigned, and gives exit code 2', () => {
  const PAGE = { kind: 'status', status: 200, body: '<html>Log in</html>' } as const

  test.each([
    ['the registry fails', DOWN, /v2\/acme/],
    ['the signature tag fails', DOWN, /\.sig$/],
    ['the signature tag is forbidden', { kind: 'status', status: 403 }, /\.sig$/],
    ['a front end answers for the signature tag', PAGE, /\.sig$/],
    ['the referrers fail', { kind: 'status', status: 403 }, /referrers/],
    ['a signature is listed but missing', { kind: 'status', status: 404 }, /blobs/],
    ['a signature is served wrongly', { kind: 'wrong-bytes' }, /blobs/],
  ] as const)('%s', async (_, failure, on) => {
    const image = await push(on.test('blobs') ? [byRun()] : [])
    world.registry.failures.add(failure, { on })
    const report = await list([podOf(image)])
    expect(report).toMatchObject({ exitCode: 2, images: [{ status: 'unknown' }] })
    expect(report.err).toContain('Errors may hide signers of 1 image.')
  })

  testVariants(
    [
      ['has not started', ''],
      ['has an imageID of an unknown form', 'md5:1'],
      ['runs a config that its tag does not have', `sha256:${'0'.repeat(64)}`],
      ['runs a digest that its repository does not have', `other@sha256:${'0'.repeat(64)}`],
    ],
    oneIn(3),
  )('a container %s', async (_, id) => {
    const image = await push([byRun()])
    const pod = runningPod('web', [[image.tagged, id.replace('other', image.reference)]])
    expect(await list([pod])).toMatchObject({ exitCode: 2, images: [{ status: 'unknown' }] })
  })

  test('a signer is listed although another one may be hidden', async () => {
    const image = await push([byRun()])
    world.registry.failures.add({ kind: 'status', status: 403 }, { on: /referrers/ })
    expect(await list([podOf(image)])).toMatchObject({
      exitCode: 2,
      images: [{ status: 'keyless' }],
    })
  })

  test('a cluster cannot be reached', async () => {
    const kubeconfig = path.join(folder, 'kubeconfig')
    await writeFile(kubeconfig, '{"apiVersion": "v1", "kind": "Config"}')
    const args = ['--config', await writeProject({}), '--kubeconfig', kubeconfig]
    const { code, out } = await countersign(['audit', '--signers', ...args])
    expect({ code, out }).toEqual({ code: 2, out: expect.stringMatching(/prod was not read: /) })
  })
})

test('images are listed by owner, also where no policy or webhook looks', async () => {
  const [image, volume] = [await push([]), await world.push('tools/deep/data', ['release'])]
  const pod = podOf(image, { namespace: 'kube-system' })
  const volumes = [{ name: 'data', image: { reference: volume.pinned } }]
  const finished = { ...podOf(await push([])), status: { phase: 'Succeeded' } }
  const pods = [{ ...pod, spec: { ...objectAt(pod, 'spec'), volumes } }, podOf(image), finished]
  const spec = '  matchImageReferences: [{glob: "ghcr.io/*"}]'
  const { owners, clusters } = await list(pods, { policies: [policyText(world.keys, { spec })] })
  expect(clusters).toEqual([{ name: 'prod', pods: 2 }])
  const { host } = world.registry
  expect(owners).toMatchObject([
    { owner: `${host}/acme`, images: [{ pods: 2, namespaces: ['prod/kube-system', 'prod/shop'] }] },
    { owner: `${host}/tools`, images: [{ image: volume.pinned, status: 'known-key' }] },
  ])
  const reads = world.registry.requests.filter(({ method }) => method === 'GET')
  expect(reads.filter(({ url }) => url.endsWith('.sig'))).toHaveLength(2)
})

testVariants(
  [
    ['nginx', 'docker.io/library'],
    ['docker.io/bitnami/redis:7', 'docker.io/bitnami'],
    ['registry.k8s.io/pause:3', 'registry.k8s.io'],
    ['not an image', '(invalid names)'],
  ],
  oneIn(3),
)('the owner of %s is %s', async (image, owner) => {
  // A container that has not started needs no registry.
  expect((await list([runningPod('web', [[image, '']])])).owners).toMatchObject([{ owner }])
})

test('a private image is read with the login that a policy names', async () => {
  const login = { username: 'robot', password: 'secret' }
  const locked = await startRegistry({ auth: { kind: 'basic', ...login } })
  onTestFinished(() => locked.close())
  const image = await push([byRun()])
  const { repository } = image.target
  locked.repositories.set(repository, world.registry.repositories.get(repository)!)
  const pods = [runningPod('web', [[`${locked.host}/${repository}@${image.digest}`, '']])]
  const secrets = [{ name: 'robot', dockerConfigEnv: 'ROBOT' }]
  const config = { registries: { plainHttp: [locked.host], secrets } }
  const io = { env: { ROBOT: JSON.stringify({ auths: { [locked.host]: login } }) } }
  const policies = [policyText(world.keys, { spec: '  credentials: {secrets: [robot]}' })]
  expect((await list(pods, { config, io })).images).toMatchObject([{ status: 'unknown' }])
  expect((await list(pods, { config, io, policies })).images).toMatchObject([{ status: 'keyless' }])
})

test('an attestor with an expression is named as not tried', async () => {
  const key = { expression: JSON.stringify(world.keys.release) }
  const policies = [trusting({ cosign: { key, ctlog: { insecureIgnoreTlog: true } } })]
  const report = await list([podOf(await push([world.signers.release]))], { policies })
  expect(report.untriedAttestors).toEqual(['signed/release'])
  expect(report.err).toContain('Attestor signed/release was not tried')
})

testVariants(
  [
    ['--policies next', /cannot be used with option '-p, --policies/],
    ['--html audit.html', /cannot be used with option '--html/],
    ['-o csv', /cannot be written as csv: use -o text, json or yaml/],
    ['-o html', /cannot be written as html/],
    ['-o policyreport', /cannot be written as policyreport/],
    ['--write-reports', /cannot be used with option '--write-reports/],
    ['', /no Pods in/],
  ],
  oneIn(3),
)('--signers %s is refused', async (flags, message) => {
  const args = ['--signers', ...flags.split(' ').filter(Boolean)]
  expect(await audit([], { args })).toEqual({
    code: 2,
    out: '',
    err: expect.stringMatching(message),
  })
})

test('the text groups images by signer, and every format has the caution', async () => {
  const images = [await push([]), await push([world.signers.release]), await push([byRun()])]
  const pods = images.map((image) => podOf(image))
  const { out } = await audit(pods, { args: ['--signers'] })
  const [unsigned, known, keyless] = images.map(
    ({ tagged, digest }) => `    ${tagged}@${digest.slice(0, 19)}  1 Pod`,
  )
  expect(out.split('\n').slice(0, 7)).toEqual([
    `${world.registry.host}/acme`,
    '  signed keyless by acme_shop_release',
    keyless,
    '  signed by a known key (verified by signed/release)',
    known,
    '  unsigned',
    unsigned,
  ])
  expect(out).toContain(
    '3 images of 3 Pods in 1 cluster: 1 signed keyless, 1 signed by a known key, 1 unsigned.\nA signature shows who signed an image, not who should have.',
  )
  expect((await audit(pods, { args: ['--signers', '-v'] })).out).toContain('1 Pod in prod/shop')
  const file = path.join(folder, 'signers.yaml')
  await audit(pods, { args: ['--signers', '-o', 'yaml', '--output-file', file] })
  const { images: _, err: __, ...report } = await list(pods)
  expect(parse(await readFile(file, 'utf8'))).toEqual({ ...report, time: expect.any(String) })
  expect(report.caution).toContain('not who should have')
})

test('the guide shows the real output', async () => {
  const other = localSigner(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey)
  const byName = {
    operator: [byRun({ repository: 'acme/operator' })],
    exporter: [other],
    tools: [],
  }
  const pods = [podOf(await world.push('shop/web', ['release']))]
  for (const [name, signers] of Object.entries(byName)) {
    const image = await world.push(`acme/${name}`, [])
    if (signers.length > 0) await signImage(image.target, image, signers, 'tag')
    pods.push(podOf(image))
  }
  const { out } = await audit(pods, { args: ['--signers'] })
  // The guide's signer uses the public instance, which needs no `tuf`.
  const shown = out.replaceAll(world.registry.host, 'ghcr.io').replace(/^ +tuf:\n.*\n/m, '')
  const guide = readPage('docs/guides/known-signers.md')
  expect(shown).toMatch(blockUnder(guide, 'See who signed what runs').output!)
})

testMirrors([['a signature in the mirror needs no origin', true, false, false, 'keyless']])
