import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { PROVENANCE } from '#test/fakes/signed-referrer.ts'
import type { SigningRun } from '#test/fakes/signers.ts'
import {
  byAddress,
  byRun,
  GOOGLE,
  LOGGED,
  ON_GITHUB,
  pushSigned,
  type Signing,
  UNLOGGED,
  WORKFLOWS,
} from '#test/fakes/vendors.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  createProject,
  DENYING,
  follow,
  KEY,
  matching,
  OWN,
  PATTERN,
  print,
  pushAttested,
} from './printed.ts'
import { folder, registry, TRUSTED, useVendors } from './vendors.ts'

useVendors()

const push = (signing: Signing) => pushSigned(registry, signing)
const pushRuns = (runs: readonly SigningRun[]) => Promise.all(runs.map((run) => push(byRun(run))))
const toVerdicts = (good: readonly unknown[], bad: readonly unknown[]) => [
  ...good.map(() => true),
  ...bad.map(() => false),
]

const NEXT = { ref: 'refs/tags/v2.0.0' }
const MAIN = { ref: 'refs/heads/main' }
const FORK = { repository: 'acme/shop-fork' }
const STRANGER = { repository: 'stranger/app' }
const PULL_REQUEST = { ...MAIN, trigger: 'pull_request_target' }
const SHARED = { reusable: 'https://github.com/tools/ci/.github/workflows/sign.yml@refs/tags/v3' }
const OWN_SHARED = { reusable: 'https://github.com/acme/ci/.github/workflows/a.yml@refs/tags/v1' }
const OWNER = String.raw`^https://github\.com/acme/.*$`
const ON_MAIN = `^${WORKFLOWS}/release.yml@refs/heads/main$`

testVariants<[string, string, SigningRun, SigningRun[], SigningRun[], string?]>(
  [
    [
      "somebody else's workflow",
      '^https://github.com/tools/ci/.*$',
      SHARED,
      [NEXT],
      [STRANGER, FORK, PULL_REQUEST],
      'requires its caller acme/shop',
    ],
    [
      "somebody else's organization",
      '^https://github.com/tools/.*$',
      SHARED,
      [NEXT],
      [STRANGER, FORK],
      'requires its caller',
    ],
    [
      'a reusable workflow at a tag',
      `^${SHARED.reusable}$`,
      { ...SHARED, ...MAIN },
      [{ trigger: 'schedule' }],
      [STRANGER, PULL_REQUEST],
      'requires its caller',
    ],
    ['an organization', OWNER, OWN_SHARED, [NEXT, FORK], [STRANGER, PULL_REQUEST]],
    [
      'an organization, without $',
      '^https://github.com/acme/',
      {},
      [FORK],
      [{ ...OWN_SHARED, ...STRANGER }],
    ],
    [
      'an organization, in an older certificate',
      OWNER,
      { isOld: true },
      [NEXT],
      [FORK, PULL_REQUEST],
    ],
    [
      'two repositories',
      '^https://github.com/acme/(shop|db)/.*$',
      {},
      [{ repository: 'acme/db' }],
      [FORK],
    ],
    [
      'two owners',
      '^https://github.com/(acme|acme-inc)/shop/.*$',
      {},
      [NEXT],
      [FORK],
      'only runs in acme/shop',
    ],
    [
      'tags',
      `^${WORKFLOWS}/release.yml@refs/tags/.+$`,
      {},
      [{ ...NEXT, trigger: 'create' }],
      [{ ...STRANGER, reusable: `${WORKFLOWS}/release.yml@refs/tags/v1` }],
    ],
    [
      'a branch',
      ON_MAIN,
      MAIN,
      ['workflow_dispatch', 'schedule', 'release'].map((trigger) => ({ trigger })),
      [PULL_REQUEST, { trigger: 'issue_comment' }, { trigger: 'workflow_run' }],
    ],
    [
      'a branch that signs after another workflow',
      ON_MAIN,
      { ...MAIN, trigger: 'workflow_run' },
      [{ trigger: 'push' }],
      [PULL_REQUEST],
      'workflow_run, because the image was signed in one. Strangers',
    ],
  ],
  oneIn(4),
)(
  "the policy for %s admits the vendor's runs, and no stranger's",
  async (_, pattern, first, good, bad, said) => {
    const { admits, err, text } = await print(await push(byRun(first)), matching(pattern))
    const images = await pushRuns([{}, ...good, ...bad].map((each) => ({ ...first, ...each })))
    expect(await admits(...images)).toEqual([true, ...toVerdicts(good, bad)])
    expect(text.match(/subjectRegExp/g)).toHaveLength(1)
    if (said) expect(err).toContain(said)
    else expect(err).not.toMatch(/only what|reusable|Strangers/)
  },
)

test("if a stranger has called the vendor's workflow to sign the image too, the user has to choose", async () => {
  const image = await pushSigned(registry, {
    ...byRun({ ...SHARED, ...STRANGER }),
    also: byRun(SHARED).signer,
  })
  const { run, printing, file, admits } = await createProject()
  const { code, err } = await run(image, [
    ...matching('^https://github.com/tools/ci/.*$'),
    ...printing,
  ])
  expect([code, existsSync(file)]).toEqual([2, false])
  await follow(err)
  expect(await admits(...(await pushRuns([SHARED, { ...SHARED, ...STRANGER }])))).toEqual([
    true,
    false,
  ])
})

test.each<[string, SigningRun, SigningRun[]]>([
  ['.*', {}, []],
  ['^https://github.com/.*$', {}, []],
  ['https://github.com/acme/shop', {}, []],
  [`${WORKFLOWS}/release.yml@refs/tags/v`, {}, []],
  [`${WORKFLOWS}/(release|patch).yml@refs/tags/*`, {}, [{ file: 'patch.yml' }]],
  [`${WORKFLOWS}/release.yml@refs/(heads/main|tags/v)`, MAIN, []],
  [
    `${WORKFLOWS}/release.yml@refs/tags/v|${WORKFLOWS}/nightly.yml@refs/heads/main`,
    {},
    [{ file: 'nightly.yml', ...MAIN }],
  ],
  ['(?i)github.com/Acme/shop|github.com/acme/db', {}, [{ repository: 'acme/db' }]],
])(
  'the pattern %s is refused, and the advised line keeps what the vendor meant',
  async (pattern, first, good) => {
    const { run, printing, file, admits, lint } = await createProject()
    const { code, err } = await run(await push(byRun(first)), [...matching(pattern), ...printing])
    expect([code, existsSync(file)]).toEqual([2, false])
    await follow(err)
    await lint()
    expect(await admits(...(await pushRuns([NEXT, ...good, FORK])))).toEqual([
      true,
      ...toVerdicts(good, [FORK]),
    ])
  },
)

test(
  'a line that leaves both the address and the issuer open needs only one more try',
  FULL_ONLY,
  async () => {
    const { run, printing, admits } = await createProject()
    const flags = [
      PATTERN,
      String.raw`@acme\.example`,
      '--certificate-oidc-issuer-regexp=.*',
      ...TRUSTED,
    ]
    await follow((await run(await push(byAddress('a@acme.example')), [...flags, ...printing])).err)
    const others = [
      byAddress('b@acme.example'),
      byAddress('a@acme.example.evil.test'),
      byAddress('a@acme.example', `${GOOGLE}.test`),
    ]
    expect(await admits(...(await Promise.all(others.map(push))))).toEqual([true, false, false])
  },
)

test('the advised line escapes the dots of a domain', async () => {
  const { run, printing, admits } = await createProject()
  const flags = [PATTERN, '^.+@ci.acme.example$', '--certificate-oidc-issuer', GOOGLE, ...TRUSTED]
  const image = await push(byAddress('a@ci.acme.example'))
  await follow((await run(image, [...flags, ...printing])).err)
  expect(await admits(image, await push(byAddress('a@ci-acme.example')))).toEqual([true, false])
})

test('a registry that fails for a moment gives no policy without the log', async () => {
  const { run } = await createProject()
  const image = await push(LOGGED)
  // Only the later verifications ask for the image by its digest.
  registry.failures.add({ kind: 'status', status: 400 }, { on: /manifests\/sha256:/, times: 1 })
  const env = { COUNTERSIGN_TRUSTED_ROOT: `${folder}/root.json` }
  const ran = await run(image, [...KEY, '--print-policy'], { env })
  expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining('try again') })
})

const [FIRST_COMMIT, NEXT_COMMIT] = ['1a'.repeat(20), '2b'.repeat(20)]

testVariants<[string, string[], string[]]>(
  [
    [
      'its subject',
      [
        '--certificate-identity',
        `${WORKFLOWS}/release.yml@refs/tags/v1.0.0`,
        ...ON_GITHUB,
        ...TRUSTED,
      ],
      ['at refs/tags/v1.0.0'],
    ],
    [
      'its pattern',
      matching(String.raw`^${WORKFLOWS}/release.yml@refs/tags/v1\.0\..*$`),
      ['at refs/tags/v1.0.…'],
    ],
    [
      'a pattern without @',
      matching('^https://github.com/acme/shop/.*refs/tags/v1.0.0$'),
      ['at refs/tags/v1.0.0'],
    ],
    [
      'a ref, a commit and annotations',
      [
        ...matching(OWNER),
        '--certificate-github-workflow-ref=refs/tags/v1.0.0',
        '--certificate-github-workflow-sha',
        FIRST_COMMIT,
        '--annotations',
        'release=1.0.0',
        `git=${FIRST_COMMIT}`,
      ],
      ['at refs/tags/v1.0.0', `at ${FIRST_COMMIT}`, 'release=1.0.0', `git=${FIRST_COMMIT}`],
    ],
  ],
  oneIn(4),
)(
  'for a line that names one release in %s, the advised line takes the next one',
  async (_, flags, named) => {
    const sign = (release: string, git: string, stage = 'prod') =>
      push({
        ...byRun({ ref: `refs/tags/v${release}`, commit: git }),
        annotations: { release, git, stage },
      })
    const { err, admits } = await print(await sign('1.0.0', FIRST_COMMIT), [
      ...flags,
      '-a',
      'stage=prod',
    ])
    for (const each of named) expect(/accepts only.*/.exec(err)?.[0]).toContain(each)
    expect((await follow(err)).err).not.toContain('accepts only')
    expect(
      await admits(await sign('2.0.0', NEXT_COMMIT), await sign('2.0.0', NEXT_COMMIT, 'test')),
    ).toEqual([true, false])
  },
)

testVariants([
  ['slsaprovenance1', PROVENANCE],
  ['spdxjson', 'https://spdx.dev/Document'],
])('with --type %s, default deny admits what the vendor has attested', async (name, type) => {
  const { admits } = await print(await pushAttested(byRun(), type), [
    ...matching(OWNER),
    '--type',
    name,
  ])
  const images = [
    await pushAttested(byRun(NEXT), type),
    await pushAttested(byRun(STRANGER), type),
    await push(byRun()),
  ]
  expect(await admits(...images)).toEqual([true, false, false])
})

testVariants([
  ['https://slsa.dev/verification_summary/v1', 'verificationResult'],
  ['https://slsa.dev/verification_summary/v0.2', 'verification_result'],
  ['https://in-toto.io/attestation/test-result/v0.1', 'result'],
])('the policy for %s requires that %s has passed', async (type, member) => {
  const flags = [...KEY, '--type', type]
  const [passed = '', failed = '', silent = ''] = await Promise.all(
    [{ [member]: 'PASSED' }, { [member]: 'FAILED' }, {}].map((each) =>
      pushAttested(UNLOGGED, type, each),
    ),
  )
  expect(await (await print(passed, flags)).admits(passed, failed, silent)).toEqual([
    true,
    false,
    false,
  ])
  const refused = await (await createProject()).run(failed, [...flags, '--print-policy'])
  expect(refused).toEqual({
    code: 2,
    out: '',
    err: expect.stringMatching(/would not pass.*PASSED/),
  })
})

test.each(['https://cosign.sigstore.dev/attestation/vuln/v1', 'https://acme.example/review'])(
  'no policy is printed for the type %s, whose result is unknown',
  async (type) => {
    const { run } = await createProject()
    const ran = await run(await pushAttested(UNLOGGED, type), [
      ...KEY,
      '--type',
      type,
      '--print-policy',
    ])
    expect(ran).toEqual({
      code: 2,
      out: '',
      err: expect.stringContaining('an image that has failed'),
    })
  },
)

testVariants([
  ['acme/*', true],
  ['acme/shop:*', false],
])(
  '--signature-repository with --images %s warns of the one repository: %s',
  async (glob, warns) => {
    const flags = [
      '--signature-repository',
      `${registry.host}/store`,
      '--images',
      `${registry.host}/${glob}`,
    ]
    const { err } = await print(await push({ ...UNLOGGED, store: 'store' }), [...KEY, ...flags])
    expect(err.includes('registries.copies')).toBe(warns)
  },
)

testVariants(['acme', 'copy'])(
  'the policy for an image in %s has the globs of both names, and names a policy that has not',
  async (owner) => {
    const blockList = OWN.replace('own.example.com/*', `${registry.host}/acme/*`)
      .replace(']) == 0', ']) > 0')
      .replace('[Audit]', '[Deny]')
    const { run, addCopy } = await createProject([blockList, DENYING[1]!])
    await addCopy()
    const { out, err } = await run(await pushSigned(registry, UNLOGGED, `${owner}/shop`), [
      ...KEY,
      '--print-policy',
    ])
    expect(err).toMatch(new RegExp(`policy signed-images .* '${registry.host}/copy/\\*'`))
    const globs = parse(out).spec.matchImageReferences.map(({ glob }: { glob: string }) => glob)
    expect(globs.sort()).toEqual([`${registry.host}/acme/shop:*`, `${registry.host}/copy/shop:*`])
  },
)
