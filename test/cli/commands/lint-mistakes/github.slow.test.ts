import { expect, test } from 'vitest'
import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { CONFIG, saved } from '../saved-project.ts'
import { listWarnings } from './lint.ts'

const OWNER = 'https://github.com/example'
const SHOP = `${OWNER}/shop`
const ON_MAIN = `${SHOP}/.github/workflows/release.yaml@refs/heads/main`
const AT_TAG = `${SHOP}/.github/workflows/release.yaml@refs/tags/v1`
const AT_TAGS = `^${SHOP}/.github/workflows/[^@]+@refs/tags/v.+$`
const REUSABLE = 'https://github.com/tools/ci/.github/workflows/sign.yml@refs/tags/v3'
const IN_SHOP = { sourceRepositoryURI: SHOP }
const PUSH = { buildTrigger: 'push' }
const [CALLER, EVENT] = ['Add sourceRepositoryURI', 'Add buildTrigger']

function toPolicy(identity: object, additionalExtensions: object, comparison = '> 0') {
  const attestors = [
    { name: 'ci', cosign: { keyless: { identities: [identity], additionalExtensions } } },
  ]
  const expression = `images.containers.all(i, verifyImageSignatures(i, [attestors.ci]) ${comparison})`
  return policyDocument({ attestors, validations: [{ expression }] })
}

async function listGaps(...given: Parameters<typeof toPolicy>) {
  const warnings = await listWarnings(toPolicy(...given))
  return warnings.flatMap((warning) => [CALLER, EVENT].filter((each) => warning.includes(each)))
}

// biome-ignore format: one row per line
test.each<[string, string, object, string[]]>([
  ['a branch alone', ON_MAIN, {}, [CALLER, EVENT]],
  ['a branch in its repository', ON_MAIN, IN_SHOP, [EVENT]],
  ['a branch with an event', ON_MAIN, PUSH, [CALLER]],
  ['a branch with both', ON_MAIN, { ...IN_SHOP, ...PUSH }, []],
  ['a branch with the older extensions', ON_MAIN, { githubWorkflowRepository: 'example/shop', githubWorkflowTrigger: 'push' }, []],
  ['a branch with extensions in other spellings', ON_MAIN, { sourcerepositoryuri: SHOP, '1.3.6.1.4.1.57264.1.20': 'push' }, []],
  ["a branch with the owner's number", ON_MAIN, { sourceRepositoryOwnerIdentifier: '1', ...PUSH }, []],
  ['tags alone', AT_TAGS, {}, [CALLER]],
  ['tags in their repository', AT_TAGS, IN_SHOP, []],
  ['tags or a branch', `^${SHOP}/.github/workflows/a.yml@refs/(tags/.+|heads/main)$`, IN_SHOP, [EVENT]],
  ['any workflow of an owner', `^${OWNER}/.+$`, { sourceRepositoryOwnerURI: OWNER }, [EVENT]],
  ['any workflow that runs at one tag', `^${SHOP}/.+$`, { ...IN_SHOP, githubWorkflowRef: 'refs/tags/v1' }, []],
  ['a reusable workflow at a tag', REUSABLE, IN_SHOP, [EVENT]],
  ['a reusable workflow that a tag calls', REUSABLE, { buildConfigURI: AT_TAG }, []],
  ['a reusable workflow that a branch calls', REUSABLE, { buildConfigURI: ON_MAIN }, [EVENT]],
  ['a reusable workflow that only an extension names', '^.*$', { buildSignerURI: REUSABLE, ...PUSH }, [CALLER]],
])('lint names the gaps of %s', async (_, name, extensions, gaps) => {
  const field = name.startsWith('^') ? 'subjectRegExp' : 'subject'
  expect(await listGaps({ issuer: GITHUB_ISSUER, [field]: name }, extensions)).toEqual(gaps)
})

// biome-ignore format: one row per line
test.each<[string, object, string, string[]]>([
  ['a pattern for the issuer', { issuerRegExp: '^https://token\\.actions\\..+$', subjectRegExp: `^${SHOP}/.+$` }, '> 0', [CALLER, EVENT]],
  ["an Enterprise Server's issuer", { issuer: 'https://git.test/_services/token', subject: ON_MAIN.replace('github.com', 'git.test') }, '> 0', [CALLER, EVENT]],
  ['an address', { issuerRegExp: '.*', subject: 'ci@shop.example' }, '> 0', []],
  ['a block list', { issuer: GITHUB_ISSUER, subject: ON_MAIN }, '== 0', []],
])('lint names the gaps of an identity with %s', async (_, identity, comparison, gaps) => {
  expect(await listGaps(identity, {}, comparison)).toEqual(gaps)
})

test('the fix of a gap has a line of its own', async () => {
  const { run } = await saved({
    'countersign.yaml': CONFIG,
    'policies/a.yaml': yamlOf(toPolicy({ issuer: GITHUB_ISSUER, subject: ON_MAIN }, IN_SHOP)),
  })
  const { out, err } = await run('lint --config @/countersign.yaml')
  expect((out + err).split(EVENT)).toHaveLength(2)
  expect(out).toMatch(new RegExp(`warning: .*\\n  → ${EVENT}`))
})

test.each(['json', 'sarif'])('as %s, the message of a gap ends with its fix', async (format) => {
  const { run } = await saved({
    'countersign.yaml': CONFIG,
    'policies/a.yaml': yamlOf(toPolicy({ issuer: GITHUB_ISSUER, subject: ON_MAIN }, IN_SHOP)),
  })
  const { out } = await run(`lint --config @/countersign.yaml -o ${format}`)
  expect(out).toContain(`pull request. ${EVENT}`)
  expect(out).not.toContain('"fix"')
})

const INIT = 'init @/project --endpoint https://admission.test --images registry.test/shop/*'
const LINT = 'lint --strict --config @/project/countersign.yaml'

test.each([
  [GITHUB_ISSUER, AT_TAGS],
  [GITHUB_ISSUER, `^${OWNER}/.+$`],
  [
    GITHUB_ISSUER,
    '^(?i)https://github.com/(Example|Labs)/Shop/.github/workflows/a.yml@refs/tags/.+$',
  ],
  [`${GITHUB_ISSUER}/enterprise`, '^https://github.com/.+$'],
])('what init writes for %s and %s passes --strict', async (issuer, pattern) => {
  const { run } = await saved({})
  await run(`${INIT} --certificate-oidc-issuer ${issuer} --certificate-identity-regexp ${pattern}`)
  const { code, out, err } = await run(LINT)
  expect(code, out + err).toBe(0)
})
