import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { keylessSigner, toPemChain, witnessed } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { readAdvisedLine } from '#test/fakes/advised-line.ts'
import { mint, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { runningPod } from '#test/fakes/running.ts'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import { certificateOf, type SigningRun } from '#test/fakes/signers.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import {
  audit,
  byRun,
  DOWN,
  folder,
  MIRROR,
  podOf,
  push,
  pushHardened,
  type Setup,
  sigstore,
  useProject,
  world,
  writeProject,
} from './project.ts'

useProject()

const NEXT = { ref: 'refs/tags/v2.0.0' }
const BUILT = { predicateType: PROVENANCE, predicate: {}, layout: 'dsse' } as const

/** Another image in the repository of this one. */
async function pushBeside(image: PushedImage, tag: string): Promise<PushedImage> {
  const descriptor = await pushImage(image.target, { text: `${image.reference} ${tag}`, tag })
  const tagged = `${image.reference}:${tag}`
  return { ...image, descriptor, digest: descriptor.digest, tagged }
}

const toPods = (images: readonly PushedImage[]) =>
  images.map(({ tagged, reference, digest }, at) =>
    runningPod(`p${at}`, [[tagged, `${reference}@${digest}`]]),
  )

/** Prints the policies for some Pods. They have to pass lint, beside the project's own. */
async function print(pods: readonly JsonObject[], setup: Setup = {}) {
  const printed = await audit(pods, { ...setup, args: ['--print-policies'] })
  const policies = [...(setup.policies ?? [policyText(world.keys)]), printed.out]
  const lint = await countersign(['lint', '--config', await writeProject({ ...setup, policies })])
  expect(printed.out, printed.err).not.toBe('')
  expect(lint.code, lint.out + lint.err).toBe(0)
  const own = (lint.out + lint.err)
    .split('\n')
    .filter((line) => line.includes(`${policies.length - 1}.yaml`))
  // Each printed policy has a match condition, and so webhooks of its own.
  expect(own.filter((line) => !/Kyverno|a new Pod .* costs/.test(line))).toEqual([])
  return { ...printed, documents: parseAllDocuments(printed.out).map((each) => each.toJS()) }
}

/** For each Pod: whether it passes a printed policy, matches none, or has a finding. */
async function judge(pods: readonly JsonObject[], printed: string, setup: Setup = {}) {
  const { out, err } = await audit(pods, { ...setup, policies: [printed], args: ['-o', 'json'] })
  expect(out, err).not.toBe('')
  const { workloads } = (JSON.parse(out) as AuditReport).clusters[0]!
  const names = parseAllDocuments(printed).map((each) => each.toJS())
  return workloads.map(({ findings, images }) => {
    const matches = ({ spec }: { spec: { matchImageReferences: { glob: string }[] } }) =>
      spec.matchImageReferences.some(({ glob }) => images[0]?.image.startsWith(glob.slice(0, -2)))
    return findings[0]?.type ?? (names.some(matches) ? 'pass' : 'unmatched')
  })
}

test('the policies audit, and pass every signed or attested image that runs', async () => {
  const attested = await push([])
  await attest(attested.target, attested, byRun({ repository: 'acme/attested' }), BUILT)
  const images = [
    await push([byRun()]),
    await push([byRun({ ref: 'refs/tags/server@1.0.0' })], 'dsse'),
    await push([world.signers.release]),
    attested,
    await pushHardened([byRun(), byRun()]),
    await push([]),
    await push([world.signers.other]),
  ]
  const { code, out, err, documents } = await print(toPods(images))
  expect(code).toBe(0)
  expect(documents.map(({ spec }) => spec.validationActions)).toEqual(Array(5).fill(['Audit']))
  expect(out).toMatch(/^# A signature shows who signed an image, not who should have/)
  expect(err).toContain('5 policies for 5 of 7 images')
  expect(err).toContain(`${images[6]?.tagged} has no policy: signed by an unknown key`)
  expect((await judge(toPods(images), out)).join(' ')).toBe(
    'pass pass pass pass pass unmatched unmatched',
  )
})

test('a signer is trusted for the next release, and only in the repositories that it was seen in', async () => {
  const other = { repository: 'acme/other' }
  const [first, second, third] = [
    await push([byRun()]),
    await push([byRun()]),
    await push([byRun(other)]),
  ]
  const { out, documents } = await print(toPods([first, second, third]))
  expect(documents.map(({ spec }) => spec.matchImageReferences.length)).toEqual([2, 1])
  const later = []
  for (const [tag, signers] of Object.entries({ a: [byRun(NEXT)], b: [byRun(other)], c: [] })) {
    const image = await pushBeside(first, tag)
    if (signers.length > 0) await signImage(image.target, image, signers, 'dsse')
    later.push(image)
  }
  expect(await judge(toPods(later), out)).toEqual(['pass', 'fail', 'fail'])
})

const REUSABLE = 'https://github.com/tools/ci/.github/workflows/sign.yml@refs/tags/v3'

testVariants<[string, SigningRun, boolean]>(
  [
    ['a release workflow', {}, false],
    ['a workflow on main', { ref: 'refs/heads/main' }, false],
    ['a reusable workflow that a tag calls', { reusable: REUSABLE }, false],
    [
      'a reusable workflow on a branch',
      { reusable: REUSABLE, ref: 'refs/heads/release-1.0' },
      true,
    ],
    ['a tag that begins with its version', { ref: 'refs/tags/1.0.0@api' }, true],
    ['a branch with a star in its name', { ref: 'refs/heads/build-*' }, true],
  ],
  oneIn(3),
)('for %s, standard error tells whether only that version is accepted', async (_, run, isOnly) => {
  const { err } = await audit([podOf(await push([byRun(run)]))], { args: ['--print-policies'] })
  const said = /may fail the next release: .* signed at (\S+)\. /.exec(err)?.[1]
  expect(said).toBe(isOnly ? run.ref : undefined)
})

test(
  'the line that is advised for other releases adds their signer to the written policy',
  FULL_ONLY,
  async () => {
    const byTag = (version: string) => byRun({ ref: `refs/tags/${version}@api` })
    const [first, second] = [await push([byTag('1.0.0')]), await push([byTag('1.0.0')])]
    const file = path.join(folder, 'written.yaml')
    const args = ['--print-policies', '--output-file', file]
    const policies = [renderDefaultDeny()]
    const { err } = await audit(toPods([first, second]), { args, policies })
    const config = await writeProject({ policies })
    const added = await countersign([...readAdvisedLine(err), '--config', config], {
      env: { COUNTERSIGN_TRUSTED_ROOT: path.join(folder, 'root.json') },
    })
    expect(added.code, added.err).toBe(0)
    const later = await pushBeside(second, 'next')
    await signImage(later.target, later, [byTag('2.0.0')], 'tag')
    expect(await judge(toPods([later]), await readFile(file, 'utf8'))).toEqual(['pass'])
  },
)

test.each([
  ['push', ['pass', 'pass', 'fail', 'fail']],
  ['workflow_run', ['pass', 'pass', 'pass', 'fail']],
])(
  "the policy for a branch's run on %s takes that event and the safe ones",
  async (trigger, results) => {
    const byEvent = (each: string) => byRun({ ref: 'refs/heads/main', trigger: each })
    const first = await push([byEvent(trigger)])
    const { out, err } = await print(toPods([first]))
    const later = []
    for (const each of ['push', 'schedule', 'workflow_run', 'pull_request_target']) {
      const image = await pushBeside(first, each)
      await signImage(image.target, image, [byEvent(each)], 'tag')
      later.push(image)
    }
    expect(await judge(toPods(later), out)).toEqual(results)
    expect(err.includes('Strangers may')).toBe(trigger !== 'push')
  },
)

testVariants<[string, () => string, string, boolean]>(
  [
    [
      'a default deny that denies',
      () => renderDefaultDeny().replace('[Audit]', '[Deny]'),
      'default-deny still denies the image',
      true,
    ],
    ['a default deny on trial', renderDefaultDeny, 'still denies', false],
    ["another signer's policy", () => policyText(world.keys), 'lacks their signer', true],
    [
      "another signer's policy for other tags",
      () => policyText(world.keys, { spec: '  matchImageReferences: [{glob: "*:old-*"}]' }),
      'would have to pass both',
      true,
    ],
  ],
  oneIn(3),
)(
  'beside %s, standard error tells whether the image is still denied',
  async (_, own, said, isSaid) => {
    const { err } = await audit([podOf(await push([byRun()]))], {
      policies: [own()],
      args: ['--print-policies'],
    })
    expect(err.includes(said), err).toBe(isSaid)
  },
)

test(
  'one repository may have signed, attested and unsigned images, and the last are named',
  FULL_ONLY,
  async () => {
    const signed = await push([byRun()])
    const [attested, keyed, unsigned] = await Promise.all(
      ['a', 'b', 'c'].map((tag) => pushBeside(signed, tag)),
    )
    await attest(attested!.target, attested!, byRun(NEXT), BUILT)
    await signImage(keyed!.target, keyed!, [world.signers.release], 'tag')
    const pods = toPods([signed, attested!, keyed!, unsigned!])
    const { out, err, documents } = await print(pods)
    expect(documents).toHaveLength(1)
    expect(out).toContain(`# Not known to pass: ${unsigned?.tagged} (unsigned)`)
    expect(err).toContain('may fail the policy for its repository: unsigned')
    expect(await judge(pods, out)).toEqual(['pass', 'pass', 'pass', 'fail'])
  },
)

const root = mintRoot({ subject: NOTARY_NAME('root') })
const leafOf = (name: string) => mint({ issuer: root, subject: NOTARY_NAME(name) })

test.each<
  [string, () => object, (image: PushedImage, isGood: boolean) => Promise<unknown>, object?]
>([
  [
    'a logged key',
    () => ({ cosign: { key: { data: world.keys.release }, tuf: { mirror: MIRROR } } }),
    (image, isGood) =>
      signImage(
        image.target,
        image,
        [witnessed(world.signers.release, sigstore, { rekor: isGood ? 'v1' : 'none' })],
        'tag',
      ),
  ],
  [
    'a key whose attestations count as signatures',
    () => ({ cosign: { key: { data: world.keys.release }, ctlog: { insecureIgnoreTlog: true } } }),
    (image, isGood) =>
      attest(image.target, image, world.signers.release, {
        ...BUILT,
        predicateType: isGood ? PROVENANCE : 'https://a.test',
      }),
    { 'countersign.dev/signature-predicate-types': PROVENANCE },
  ],
  [
    'an identity whose signatures are elsewhere',
    () => ({
      cosign: {
        keyless: {
          identities: [
            {
              issuerRegExp: '^https://token\\..*$',
              subjectRegExp: '^https://github\\.com/acme/.*$',
            },
          ],
          additionalExtensions: { buildTrigger: 'push' },
        },
        source: { repository: `${world.registry.host}/signatures` },
        tuf: { mirror: MIRROR },
      },
    }),
    (image, isGood) =>
      signImage(
        { ...image.target, repository: 'signatures' },
        image,
        [byRun({ trigger: isGood ? 'push' : 'schedule' })],
        'tag',
      ),
  ],
  [
    'a chain of certificates',
    () => ({
      cosign: {
        certificate: { certChain: { value: toPemChain([sigstore.caCertificate]) } },
        source: { repository: `${world.registry.host}/signatures` },
        tuf: { mirror: MIRROR },
      },
    }),
    (image, isGood) =>
      signImage(
        { ...image.target, repository: 'signatures' },
        image,
        [isGood ? byRun() : world.signers.other],
        'tag',
      ),
  ],
  [
    'a Notary identity',
    () => ({ notary: { certs: { value: pemOf(root) } } }),
    (image, isGood) =>
      signNotary(image.target, image.descriptor, [leafOf(isGood ? 'ours' : 'theirs'), root]),
    { 'countersign.dev/notary-identities': 'a: ["x509.subject: C=US, ST=WA, O=Example, CN=ours"]' },
  ],
])(
  "the copy of the project's attestor for %s is as strict as that",
  async (_, fields, sign, annotations) => {
    const good = await push([])
    const bad = await pushBeside(good, 'bad')
    await sign(good, true)
    await sign(bad, false)
    const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
    const own = policyDocument({
      attestors: [{ name: 'a', ...fields() }],
      validations: [{ expression }],
    })
    const policies = [JSON.stringify({ ...own, metadata: { name: '1st.own', annotations } })]
    const { out } = await print(toPods([good]), { policies })
    expect(out).toContain('# A copy of 1st.own/a.')
    expect(await judge(toPods([good, bad]), out)).toEqual(['pass', 'fail'])
  },
)

test('a signer on a block list gets no policy', async () => {
  const [good, leaked] = [await push([world.signers.release]), await push([world.signers.other])]
  const own = policyDocument({
    attestors: ['release', 'other'].map((name) => ({
      name,
      cosign: { key: { data: world.keys[name as 'release'] }, ctlog: { insecureIgnoreTlog: true } },
    })),
    validations: ['[attestors.release]) > 0', '[attestors.other]) == 0'].map((end) => ({
      expression: `images.containers.all(i, verifyImageSignatures(i, ${end})`,
    })),
  })
  const { documents, err } = await print(toPods([good, leaked]), {
    policies: [JSON.stringify(own)],
  })
  expect(documents).toMatchObject([
    { spec: { matchImageReferences: [{ glob: `${good.reference}:*` }] } },
  ])
  expect(err).toMatch(
    new RegExp(`${leaked.tagged} has no policy: its signer matches \\S+/other, which`),
  )
})

test('a file that exists is not replaced', async () => {
  const args = ['--print-policies', '--output-file', `${folder}/root.json`]
  expect(await audit([podOf(await push([byRun()]))], { args })).toMatchObject({
    code: 2,
    err: expect.stringContaining('root.json exists'),
  })
})

test('a policy has the login that its images were read with', FULL_ONLY, async () => {
  const login = { username: 'robot', password: 'secret' }
  const locked = await startRegistry({ auth: { kind: 'basic', ...login } })
  onTestFinished(() => locked.close())
  const image = await push([byRun()])
  const { repository } = image.target
  locked.repositories.set(repository, world.registry.repositories.get(repository)!)
  const pods = [runningPod('web', [[`${locked.host}/${repository}@${image.digest}`, '']])]
  const secrets = [{ name: 'robot', dockerConfigEnv: 'ROBOT' }]
  const setup = {
    config: { registries: { plainHttp: [locked.host], secrets } },
    io: { env: { ROBOT: JSON.stringify({ auths: { [locked.host]: login } }) } },
    policies: [policyText(world.keys, { spec: '  credentials: {secrets: [robot]}' })],
  }
  expect(await judge(pods, (await print(pods, setup)).out, setup)).toEqual(['pass'])
})

test('text from a certificate adds nothing to a policy', async () => {
  const text = 'a\n---\nkind: Other\r\u0085\u2028  validationActions: [Deny]'
  const leaf = {
    ...certificateOf({ name: text, issuer: 'https://id.test' }),
    names: { other: [text] },
  }
  const pods = toPods([await push([keylessSigner(sigstore, { leaf })])])
  const { out, documents } = await print(pods)
  expect(documents).toMatchObject([{ spec: { validationActions: ['Audit'] } }])
  expect(await judge(pods, out)).toEqual(['pass'])
})

test('text from a cluster or a registry adds nothing to a policy, and no wildcard to a glob', async () => {
  const attested = await push([])
  const predicateType = 'https://slsa.dev/provenance/"\') || true || ("\n---\nkind: Other\n*'
  await attest(attested.target, attested, byRun(), { ...BUILT, predicateType })
  const names = ['*', '{a,b}:1', '?:1', ':1\n---\nkind: Other', ':1"\'']
  const pods = [
    podOf(attested),
    ...names.map((end, at) =>
      runningPod(`p${at}`, [
        [attested.reference + end, `${attested.reference}@${attested.digest}`],
      ]),
    ),
  ]
  const { out, documents } = await print(pods)
  expect(documents).toMatchObject([
    {
      spec: {
        matchImageReferences: [{ glob: `${attested.reference}:*` }],
        attestations: [{ intoto: { type: predicateType } }],
      },
    },
  ])
  expect(documents[0].spec.variables[0].expression).not.toContain('true')
  expect(await judge([podOf(attested)], out)).toEqual(['pass'])
})

test('nothing is printed for an image that cannot be read, and the exit code says so', async () => {
  const image = await push([byRun()])
  world.registry.failures.add(DOWN)
  expect(await audit([podOf(image)], { args: ['--print-policies'] })).toEqual({
    code: 2,
    out: '',
    err: expect.stringMatching(/0 policies for 0 of 1 image\n.*has no policy: could not tell/),
  })
})

test.each(['-o json', '--policies next'])('--print-policies %s is refused', async (flags) => {
  const { code, out } = await audit([], { args: ['--print-policies', ...flags.split(' ')] })
  expect([code, out]).toEqual([2, ''])
})

const DEFAULT_DENY = ['--print-policies', '--default-deny']

const signShop = () =>
  policyText(world.keys, {
    spec: `  matchImageReferences: [{glob: "${world.registry.host}/shop/*"}]`,
  })

test('--default-deny adds a last policy, which can share the webhook of the others', async () => {
  const pods = toPods([await push([byRun()]), await push([])])
  const policies = [signShop()]
  const without = await audit(pods, { policies, args: ['--print-policies'] })
  const { code, out } = await audit(pods, { policies, args: DEFAULT_DENY })
  expect([code, out]).toEqual([0, `${without.out}---\n${renderDefaultDeny()}`])
  const [signer, last] = parseAllDocuments(out).map((each) => each.toJS().spec)
  const { validationActions, failurePolicy, matchConstraints, matchConditions, images } = signer
  expect(last).toMatchObject({
    validationActions,
    failurePolicy,
    matchConstraints,
    matchConditions,
    images,
  })
})

test('with --default-deny, exactly the images without a printed signer fail', async () => {
  const pods = toPods([await push([byRun()]), await push([]), await push([world.signers.other])])
  const { out } = await audit(pods, { policies: [signShop()], args: DEFAULT_DENY })
  const denying = out.replaceAll('[Audit]', '[Deny]')
  for (const printed of [out, denying])
    expect(await judge(pods, printed)).toEqual(['pass', 'fail', 'fail'])
})

testVariants<[string, () => string, string[], string]>(
  [
    ['prints it without any signer', () => policyText(world.keys), ['default-deny'], '0 policies'],
    ['leaves out the one that the project has', renderDefaultDeny, [], 'has it already'],
    [
      'takes a name that is free',
      () =>
        JSON.stringify(
          policyDocument({ validationConfigurations: { required: false } }, 'default-deny'),
        ),
      ['default-deny-2'],
      '0 policies',
    ],
  ],
  oneIn(3),
)('--default-deny %s', async (_, own, names, said) => {
  const setup = { policies: [own()], args: DEFAULT_DENY }
  const { code, out, err } = await audit([podOf(await push([]))], setup)
  expect([code, err]).toEqual([0, expect.stringContaining(said)])
  expect(parseAllDocuments(out).map((each) => each.toJS().metadata.name)).toEqual(names)
})

test.each(['--default-deny', '--default-deny --signers'])('%s is refused', async (flags) => {
  expect(await audit([], { args: flags.split(' ') })).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining('add --print-policies'),
  })
})

test(
  'the guide shows the real output, and no copy of a policy that the project has',
  FULL_ONLY,
  async () => {
    const [own, signed, keyed, unsigned] = [
      await world.push('shop/web', ['release']),
      await world.push('acme/operator', []),
      await world.push('acme/exporter', ['other']),
      await world.push('acme/tools', []),
    ]
    await signImage(signed.target, signed, [byRun({ repository: 'acme/operator' })], 'tag')
    const pods = toPods([own, signed, keyed, unsigned])
    const { out, err } = await audit(pods, { policies: [signShop()], args: DEFAULT_DENY })
    const guide = readPage('docs/guides/known-signers.md')
    const said = err
      .replaceAll(/^.*: warning: .*\n/gm, '')
      .replaceAll(world.registry.host, 'ghcr.io')
    expect(said).toMatch(blockUnder(guide, 'Trust the keyless signers').output!)
    expect(out).not.toContain('/shop/')
  },
)
