import { expect, test } from 'vitest'
import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { saved } from '../saved-project.ts'
import { listWarnings } from './lint.ts'

const GITLAB = 'https://gitlab.com'
const GOOGLE = 'https://accounts.google.com'
const PRIVATE = 'https://id.shop.example'
const SHOP = 'https://github.com/example/shop'
const WORKFLOWS = `${SHOP}/.github/workflows`
const RELEASE = `${WORKFLOWS}/release.yaml@refs/heads/main`

function toPolicy(identity: object, keyless: object = {}, comparison = '> 0') {
  const attestors = [{ name: 'ci', cosign: { keyless: { identities: [identity], ...keyless } } }]
  const expression = `images.containers.all(i, verifyImageSignatures(i, [attestors.ci]) ${comparison})`
  return policyDocument({ attestors, validations: [{ expression }] })
}

/** The warnings on the identity's own fields. Those on its extensions have a test file of their own. */
async function lint(...given: Parameters<typeof toPolicy>) {
  const warnings = await listWarnings(toPolicy(...given))
  return warnings.filter((each) => !each.startsWith('spec.attestors[0].cosign.keyless: '))
}

async function init(issuer: string, name: string) {
  const { run } = await saved({})
  const flag = `--certificate-identity${name.startsWith('^') ? '-regexp' : ''}`
  return run(`init @/project ${flag} ${name} --certificate-oidc-issuer ${issuer}`)
}

const toIdentity = (issuer: string, name: string) => ({
  issuer,
  [name.startsWith('^') ? 'subjectRegExp' : 'subject']: name,
})

// biome-ignore format: one row per line
testVariants([
  [GITHUB_ISSUER, `^${SHOP}/*$`, 'not a glob'],
  [GITHUB_ISSUER, `^${WORKFLOWS}/*.yaml@refs/heads/main$`, 'not a glob'],
  [GITHUB_ISSUER, `^${WORKFLOWS}/release.yaml@refs/tags/v*$`, '"v*" only repeats "v"'],
  [PRIVATE, '^ci-*@shop\\.example$', 'not a glob'],
  [GITHUB_ISSUER, `^${WORKFLOWS}/release\\.yaml$`, 'matches no workflow'],
  [GITHUB_ISSUER, `^${WORKFLOWS}/[^@]+$`, 'matches no workflow'],
  [GITHUB_ISSUER, `^${WORKFLOWS}/[^@]+@main$`, 'matches no workflow'],
  [GITHUB_ISSUER, '^https://github\\.com/example/[^/]+$', 'matches no workflow'],
  [GITHUB_ISSUER, `^${SHOP}/\\\\.github/.+$`, 'matches no workflow'],
  [GITHUB_ISSUER, '^github\\.com/example/.+$', 'matches no workflow'],
  [GITHUB_ISSUER, `${WORKFLOWS}/release.yaml@refs/main`, `such as ${RELEASE}`],
  [GITLAB, `${GITLAB}/shop/api`, '.gitlab-ci.yml@refs/heads/main'],
  [GITLAB, RELEASE, 'GitLab signs with'],
  [GOOGLE, RELEASE.replace(/@.*/, ''), 'NAME@DOMAIN'],
  [PRIVATE, 'ci@shop\\.example', 'compared exactly'],
  [`${GITLAB}/`, `^${GITLAB}/shop/.+$`, `give ${GITLAB}`],
  [`${GOOGLE}/`, 'ci@shop.example', `give ${GOOGLE}`],
  ['accounts.google.com', 'ci@shop.example', `give ${GOOGLE}`],
  ['http://GitLab.com', `^${GITLAB}/shop/.+$`, `give ${GITLAB}`],
  ['https://github.com', RELEASE, `give ${GITHUB_ISSUER}`],
  ['https://buildkite.com', 'https://buildkite.com/shop/api', 'give https://agent.buildkite.com'],
  [GITHUB_ISSUER, '^.*$', 'would trust strangers'],
  [GITHUB_ISSUER, '^https://github.com/example.*$', 'would trust strangers'],
  [GITHUB_ISSUER, '^https://github.com/example/?.*$', 'would trust strangers'],
  [GITHUB_ISSUER, '^https://github.com/(example|[a-z]+)/.*$', 'would trust strangers'],
  [GITHUB_ISSUER, `^(${SHOP}/.+|.+@refs/heads/main)$`, 'would trust strangers'],
  [GOOGLE, '^.+@.+$', 'would trust strangers'],
  [GOOGLE, '^.+shop\\.example$', 'your whole domain'],
  [GOOGLE, '^ci@shop.*$', 'your whole domain'],
  [GOOGLE, '^ci@shop-.+\\.iam\\.gserviceaccount\\.com$', 'your whole domain'],
  [GOOGLE, '^.+@ci.shop.example$', 'a backslash before each dot'],
  [GOOGLE, '^.+@gmail\\.com$', 'your whole domain'],
  [GOOGLE, '^.+@cloudbuild\\.gserviceaccount\\.com$', 'your whole domain'],
  [GITLAB, `^${GITLAB}/shop.io/.+$`, 'a backslash before each dot'],
  ['https://issuer.enforce.dev', '^https://issuer.enforce.dev/.*$', 'would trust strangers'],
  ['https://oidc.codefresh.io', '^https://g.codefresh.io/.*$', 'would trust strangers'],
  ['https://oidc.circleci.com', '^https://circleci.com/api/v2/projects/.*$', 'would trust strangers'],
  [PRIVATE, '^(ci@shop\\.example|.*)$', 'would trust strangers'],
], oneIn(3))('with the issuer %s, init refuses %s and lint warns of it: %s', async (issuer, name, said) => {
  expect(await init(issuer, name)).toMatchObject({ code: 2, err: expect.stringContaining(said) })
  expect(await lint(toIdentity(issuer, name))).toEqual([expect.stringContaining(said)])
})

// biome-ignore format: one row per line
testVariants([
  [GITHUB_ISSUER, `${WORKFLOWS}/release.yaml@${'a'.repeat(40)}`],
  [GITHUB_ISSUER, `^${WORKFLOWS}/[^@]+@[0-9a-f]{40}$`],
  [GITHUB_ISSUER, `^${WORKFLOWS}/release\\.ya?ml@refs/tags/v*[0-9]+(\\.\\d+)*$`],
  [GITHUB_ISSUER, `^(${SHOP}/.+|https://github.com/[Ll]abs/.+)$`],
  [GITHUB_ISSUER, '^(?i)https://github.com/Example/.*$'],
  [`${GITHUB_ISSUER}/enterprise`, '^https://github.com/.*$'],
  [GITLAB, `${GITLAB}/shop/api//.gitlab-ci.yml@refs/heads/main`],
  [GOOGLE, '^.+@shop\\.example$'],
  [GOOGLE, '^.+@.+\\.shop\\.(example|test)$'],
  [GOOGLE, '^ci-.+@shop\\.iam\\.gserviceaccount\\.com$'],
  [GOOGLE, '^.+@shop.example$'],
  [GOOGLE, '^(ann|bob)@gmail.com$'],
  ['https://issuer.enforce.dev', '^https://issuer.enforce.dev/a1a1/.*$'],
  [PRIVATE, '^ci@.+$'],
  [`${PRIVATE}/`, 'ci@shop.example'],
], oneIn(3))('with the issuer %s, init and lint accept %s', async (issuer, name) => {
  expect(await init(issuer, name)).toMatchObject({ code: 0 })
  expect(await lint(toIdentity(issuer, name))).toEqual([])
})

test.each([
  ['https://issuer.enforce.dev/', 'https://issuer.enforce.dev/a1/b2'],
  ['https://issuer.enforce.dev', '^.*$'],
  ['https://oidc.circleci.com', 'ci@shop.example'],
  ['https://oidc.circleci.com', '^ci@shop\\.example$'],
  ['https://issuer.hello.coop', '^ci@.+$'],
  [GOOGLE, '^.+@gmail\\.com'],
  [GITLAB, `^${GITLAB}/shop.*$`],
])('with the issuer %s, lint warns of %s', async (issuer, name) => {
  expect(await lint(toIdentity(issuer, name))).toEqual([expect.stringContaining('.identities[0]')])
})

test('the pattern that is advised matches the workflows of that repository on main, and no others', async () => {
  const [warning] = await lint({ issuer: GITHUB_ISSUER, subjectRegExp: `^${SHOP}/*$` })
  const advised = {
    issuer: GITHUB_ISSUER,
    subjectRegExp: /subjectRegExp: '(.*)'$/.exec(warning!)![1]!,
  }
  expect([await lint(advised), (await init(GITHUB_ISSUER, advised.subjectRegExp)).code]).toEqual([
    [],
    0,
  ])
  const match = await createIdentityMatcher([advised])
  const matches = (name: string) =>
    match({ issuer: GITHUB_ISSUER, names: [name], extension: () => undefined }).isMatch
  const others = [`${RELEASE}-test`, RELEASE.replace('shop', 'shop-fork')]
  expect([RELEASE, ...others].map(matches)).toEqual([true, false, false])
})

// biome-ignore format: one row per line
test.each<[object, string | undefined]>([
  [{ issuer: GITHUB_ISSUER, subjectRegExp: 'https://github.com/.*' }, 'would trust strangers'],
  [{ issuer: GITHUB_ISSUER, subjectRegExp: 'example/shop/.*' }, 'matches anywhere'],
  [{ issuer: GOOGLE, subjectRegExp: '^.+@shop\\.example' }, 'matches anywhere'],
  [{ issuerRegExp: '.*', subject: 'ci@shop.example' }, 'matches every issuer'],
  [{ issuerRegExp: 'githubusercontent\\.com$', subjectRegExp: '^https://github.com/.+$' }, 'would trust strangers'],
  [{ issuerRegExp: `^${GITHUB_ISSUER}/.+$`, subjectRegExp: '^https://github.com/.+$' }, 'would trust strangers'],
  [{ issuerRegExp: '^https://oidc.circleci.com/org/.+$', subjectRegExp: '^https://circleci.com/.+$' }, 'would trust strangers'],
  [{ issuerRegExp: `^${GITHUB_ISSUER}/(shop|labs)$`, subjectRegExp: '^https://github.com/.+$' }, undefined],
  [{ issuer: GITHUB_ISSUER, subjectRegExp: `^${SHOP}/` }, undefined],
  [{ issuer: GITHUB_ISSUER, subjectRegExp: `^${SHOP}/.*|^${SHOP}-labs/.*` }, undefined],
  [{ issuer: GOOGLE, subjectRegExp: '.*@shop\\.example$' }, undefined],
])('lint of the identity %j says %s', async (identity, said) => {
  expect(await lint(identity)).toEqual(said ? [expect.stringContaining(said)] : [])
})

const SERVICE_ACCOUNT = 'https://kubernetes.io/namespaces/ci/serviceaccounts/builder'
const EKS = String.raw`^https://oidc\.eks\.eu-west-1\.amazonaws\.com/id`
const GKE = String.raw`^https://container\.googleapis\.com/v1/projects`
const AKS = String.raw`^https://westeurope\.oic\.prod-aks\.azure\.com`

test.each([
  [`${EKS}/[0-9A-F]+$`, 'EKS'],
  [`${EKS}/(${'A1'.repeat(16)}|.+)$`, 'EKS'],
  [`${GKE}/shop-.+$`, 'GKE'],
  [`${GKE}/[^/]+/locations/europe-west1/clusters/ci$`, 'GKE'],
  [`${AKS}/.+$`, 'AKS'],
  [String.raw`\.com/`, 'EKS and GKE and AKS'],
  [`${EKS}/(${'A1'.repeat(16)}|${'B2'.repeat(16)})$`, undefined],
  [`${GKE}/shop/locations/[^/]+/clusters/[^/]+$`, undefined],
  [`${AKS}/11111111-2222-3333-4444-555555555555/.+$`, undefined],
  [String.raw`^https://.+\.shop\.example$`, undefined],
])("the issuers %s take a stranger's cluster of %s", async (issuerRegExp, cloud) => {
  expect(await lint({ issuerRegExp, subject: SERVICE_ACCOUNT })).toEqual(
    cloud ? [expect.stringContaining(`their clusters of ${cloud},`)] : [],
  )
})

test.each<[string, object, string, number]>([
  ['an extension names the repository', { sourceRepositoryURI: SHOP }, '> 0', 0],
  ['an extension names only the trigger', { buildTrigger: 'push' }, '> 0', 1],
  ['the policy is a block list', {}, '== 0', 0],
])('any subject, where %s', async (_, additionalExtensions, comparison, count) => {
  const identity = { issuer: GITHUB_ISSUER, subjectRegExp: '^.*$' }
  const warnings = await lint(identity, { additionalExtensions }, comparison)
  expect(warnings.filter((each) => each.includes('would trust strangers'))).toHaveLength(count)
})

test("every issuer is no mistake under a company's own roots, whose certificates have none", async () => {
  const identity = { issuerRegExp: '.*', subject: 'release@shop.example' }
  expect(await lint(identity, { roots: pemOf(mintRoot()) })).toEqual([])
  expect(await lint(identity)).toEqual([expect.stringContaining('matches every issuer')])
})
