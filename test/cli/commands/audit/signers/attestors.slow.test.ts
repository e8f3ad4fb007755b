import picocolors from 'picocolors'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { countersign } from '#test/cli/harness.ts'
import { certificateOf, pasteAttestor, type SigningRun } from '#test/fakes/signers.ts'
import { admit, type PushedImage, podWith } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  audit,
  byRun,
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

const NEXT = { ref: 'refs/tags/v1.1.0' }
const SHARED = 'https://github.com/tools/ci/.github/workflows/sign.yml'
const OWN = 'https://github.com/acme/shop/.github/workflows'
const OTHERS = {
  repository: { repository: 'acme/shop-fork' },
  workflow: { file: 'test.yml' },
  branch: { ref: 'refs/heads/topic', trigger: 'push' },
  'branch that is named like a tag': { ref: 'refs/heads/x@refs/tags/v1.0.0', trigger: 'push' },
  issuer: { issuer: 'https://token.actions.githubusercontent.com.example.com' },
}

/** Pastes the attestor that is printed for the image into a policy, which has to pass lint. */
async function paste(image: PushedImage, edit = (text: string) => text) {
  const { out } = await audit([podOf(image)], { args: ['--signers'] })
  const policy = edit(pasteAttestor(out))
  const lint = await countersign(['lint', '--config', await writeProject({ policies: [policy] })])
  expect(lint.code, lint.out + lint.err).toBe(0)
  expect(lint.out + lint.err).not.toContain('keyless.identities')
  const root = JSON.stringify(JSON.stringify(sigstore.trustedRoot()))
  const engine = await world.engine([
    policy.replaceAll('tuf:', 'trustedRoot:').replace(/mirror: .*/, `value: ${root}`),
  ])
  const admits = async ({ tagged }: PushedImage) =>
    (await admit(engine, podWith([tagged]))).validated.allowed
  return { out, admits }
}

testVariants<[string, SigningRun, Record<string, SigningRun>, boolean]>(
  [
    [
      'a release workflow',
      {},
      {
        'owner of the same name': { ownerId: '2002' },
        'caller of it': { repository: 'evil/app', reusable: `${OWN}/release.yml@refs/tags/v1.0.0` },
        'character for the dot': { file: 'releaseXyml' },
        'file that is named like a tag': { file: 'release.yml@refs/tags/a', ref: 'refs/heads/b' },
      },
      true,
    ],
    ['an older certificate', { isOld: true }, {}, true],
    [
      'a file with characters of regular expressions',
      { file: 'a+(b|c)[d]{1}^$.*?\\.yml' },
      { 'match of the pattern': { file: 'abd.yml' } },
      true,
    ],
    ['a file with characters of YAML', { file: `a: #b '" &c {{ d }} $(e).yml` }, {}, true],
    ['a branch', { ref: 'refs/heads/main' }, {}, false],
    ['a branch with a star and a tag in its name', { ref: 'refs/heads/*@refs/tags/v1' }, {}, false],
    [
      'a reusable workflow that a release calls',
      { reusable: `${SHARED}@refs/tags/v3`, trigger: 'release' },
      { 'branch of it': { reusable: `${SHARED}@refs/heads/topic` } },
      true,
    ],
    [
      'a reusable workflow that a push to main calls',
      { reusable: `${SHARED}@refs/tags/v3`, ref: 'refs/heads/main' },
      {},
      false,
    ],
    [
      'a reusable workflow in an older certificate',
      { reusable: `${SHARED}@refs/heads/main`, ref: 'refs/heads/main', isOld: true },
      {},
      false,
    ],
  ],
  (_, at) => at === 0 || at === 2 || at === 4 || at === 6,
)('the attestor for %s admits it, and denies other signers', async (_, run, more, admitsNext) => {
  const image = await push([byRun(run)])
  const { admits } = await paste(image)
  expect(await admits(image)).toBe(true)
  expect(await admits(await push([byRun({ ...run, ...NEXT })], 'dsse'))).toBe(admitsNext)
  for (const [name, other] of Object.entries({ ...OTHERS, ...more }))
    expect(await admits(await push([byRun({ ...run, ...other })])), `another ${name}`).toBe(false)
})

const tag = (name: string) => ({ ref: `refs/tags/${name}` })
const branch = (name: string) => ({ ref: `refs/heads/${name}` })
const commit = (digit: string) => ({ reusable: `${SHARED}@${digit.repeat(40)}` })
const RELEASED = { trigger: 'release' }

/** Whether the attestor for the first run admits each of the others. */
async function admitsEach(first: SigningRun, others: readonly SigningRun[]) {
  const { out, admits } = await paste(await push([byRun(first)]))
  const admitted = []
  for (const other of [{}, ...others])
    admitted.push(await admits(await push([byRun({ ...first, ...other })])))
  return { out, admitted: admitted.slice(1), admitsFirst: admitted[0] }
}

testVariants<[string, SigningRun, SigningRun[], SigningRun[]]>(
  [
    [
      "a monorepo's tag",
      tag('server@1.0.0'),
      [tag('server@1.1.0'), tag('server@2.0.0-rc.1')],
      [tag('client@1.1.0'), { file: 'release.yml@refs/tags/server', ...branch('topic') }],
    ],
    [
      "a scoped package's tag",
      tag('@acme/api@1.0.0'),
      [tag('@acme/api@1.0.1')],
      [tag('@acme/web@1.0.1')],
    ],
    ["a Go module's tag", tag('api/v1.0.0'), [tag('api/v1.1.0')], [tag('web/v1.1.0')]],
    ['a tag with a prefix', tag('api-v1.0.0'), [tag('api-v1.1.0')], [branch('api-v1.1.0')]],
    [
      'a release branch',
      branch('release-1.9'),
      [branch('release-1.10'), branch('release-2.0')],
      [branch('release-1.10-mine'), branch('main'), branch('my/release-1.10')],
    ],
    [
      'a branch of a minor version',
      branch('k8s/v1.2.x'),
      [branch('k8s/v1.3.x')],
      [branch('k9s/v1.3.x')],
    ],
    ['a branch of a major version', branch('v3'), [branch('v4')], [branch('w4')]],
    [
      'a workflow that is pinned by commit',
      { ...commit('a'), ...RELEASED },
      [{ ...commit('b'), ...NEXT }],
      [
        { reusable: `${SHARED.replace('sign', 'test')}@${'b'.repeat(40)}` },
        { reusable: `${SHARED}@refs/heads/x` },
      ],
    ],
    [
      'a reusable workflow at its next version',
      { reusable: `${SHARED}@refs/tags/v3`, ...RELEASED },
      [{ reusable: `${SHARED}@refs/tags/v4`, ...NEXT }],
      [{ reusable: `${SHARED.replace('tools', 'evil')}@refs/tags/v4` }],
    ],
    [
      'a scheduled rebuild',
      { ...commit('a'), ...branch('main') },
      [{ trigger: 'schedule' }, { ...commit('b'), trigger: 'workflow_dispatch', name: 'Renamed' }],
      [{ ref: 'refs/pull/1/merge', trigger: 'pull_request' }],
    ],
  ],
  (_, at) => at === 0,
)(
  'the attestor for %s admits the next release, and no other signer',
  async (_, first, next, others) => {
    const denied = [...others, ...Object.values(OTHERS)]
    expect(await admitsEach(first, [...next, ...denied])).toMatchObject({
      admitsFirst: true,
      admitted: [...next.map(() => true), ...denied.map(() => false)],
    })
  },
)

testVariants<[string, SigningRun, SigningRun, string]>(
  [
    [
      'a tag that begins with its version',
      tag('1.0.0@api'),
      tag('1.1.0@api'),
      'not match later releases',
    ],
    [
      'a branch that is named after a build',
      branch('build-41'),
      branch('build-42'),
      'not match later releases',
    ],
    [
      'a pull request',
      { ref: 'refs/pull/1/merge' },
      { ref: 'refs/pull/2/merge' },
      'not match later releases',
    ],
    [
      'a release branch that calls a workflow',
      { ...commit('a'), ...branch('release-1.0') },
      branch('release-1.1'),
      'accepts one branch only',
    ],
    [
      'a scheduled build',
      { ...branch('main'), trigger: 'schedule' },
      NEXT,
      'signed at a tag needs',
    ],
    [
      'a release that calls a workflow',
      { ...commit('a'), ...RELEASED },
      { ...branch('main'), trigger: 'schedule' },
      'no scheduled rebuild',
    ],
  ],
  oneIn(6),
)('the attestor for %s says that it may deny the next release', async (_, first, next, note) => {
  const out = expect.stringContaining(note)
  expect(await admitsEach(first, [next])).toEqual({ admitsFirst: true, admitted: [false], out })
})

testVariants<[string, (ref: string) => SigningRun, boolean]>(
  [
    ['its own repository', (ref) => ({ ref, reusable: `${OWN}/build.yml@${ref}` }), false],
    ['another repository', (ref) => ({ ref, ...commit('a') }), true],
    ['an older certificate', (ref) => ({ ref, ...commit('a'), isOld: true }), true],
  ],
  oneIn(3),
)(
  'the attestor for a pushed tag that calls a workflow, in %s, admits the next release and no other caller',
  async (_, at, admitsBranch) => {
    const others = [OTHERS.repository, OTHERS.workflow, { trigger: 'pull_request' }]
    const runs = [at(NEXT.ref), at('refs/heads/topic'), ...others]
    expect(await admitsEach(at('refs/tags/v1.0.0'), runs)).toEqual({
      admitsFirst: true,
      admitted: [true, admitsBranch, false, false, false],
      out: expect.stringContaining('also such runs on a branch of that repository'),
    })
  },
)

test('the attestor for a person is exact', async () => {
  const by = (email: string) =>
    keylessSigner(sigstore, { leaf: { names: { email: [email] }, issuer: 'https://id.test' } })
  const image = await push([by('1dev+ci@example.com')])
  const { admits } = await paste(image)
  expect(await admits(image)).toBe(true)
  expect(await admits(await push([by('1dev+ci@example.com.test')]))).toBe(false)
})

test(
  'the releases of a workflow are one identity, and equal names are told apart',
  FULL_ONLY,
  async () => {
    const runs = [{}, NEXT, { ref: 'refs/heads/main' }]
    const images = await Promise.all(runs.map((run) => push([byRun({ ...run, ownerId: '1001' })])))
    const { identities } = await list(images.map((image) => podOf(image)))
    expect(identities.map(({ name }) => name)).toEqual(['acme_shop_release', 'acme_shop_release_2'])
    expect(identities[1]).toMatchObject({
      subjects: [`${OWN}/release.yml@refs/tags/v1.0.0`, `${OWN}/release.yml@refs/tags/v1.1.0`],
    })
    expect(identities[1]?.attestor.cosign).toEqual({
      keyless: {
        identities: [
          {
            issuer: 'https://token.actions.githubusercontent.com',
            subjectRegExp: String.raw`^https://github\.com/acme/shop/\.github/workflows/release\.yml@refs/tags/[^@]+$`,
          },
        ],
        additionalExtensions: {
          sourceRepositoryURI: 'https://github.com/acme/shop',
          sourceRepositoryOwnerIdentifier: '1001',
        },
      },
      tuf: { mirror: MIRROR },
    })
  },
)

test('text from a certificate stays text in every format, and the attestor still admits', async () => {
  const text = 'a\u001b[31m\u001b[2J\n::error::b\r##[error]\u202e\u0085\n\n'
  const run = { name: text, reusable: `${SHARED}@refs/heads/main`, issuer: `https://${text}` }
  const leaf = { ...certificateOf(run), names: { other: [text] } }
  const image = await push([keylessSigner(sigstore, { leaf })])
  const io = { colors: picocolors.createColors(true) }
  for (const format of ['text', 'json', 'yaml']) {
    const { out } = await audit([podOf(image)], { args: ['--signers', '-o', format], io })
    for (const obeyed of ['a\u001b', '\u001b[2J', '\r', '##[', '\u202e', '\u0085'])
      expect(out, format).not.toContain(obeyed)
    expect(out, format).not.toMatch(/^\s*::/m)
    if (format !== 'text') expect(parse(out).identities[0].subjects).toEqual([text])
  }
  expect(await (await paste(image)).admits(image)).toBe(true)
})
