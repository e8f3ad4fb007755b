import { expect, test } from 'vitest'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { POD_RULE, validatingDocument } from '#test/shared/policy/documents.ts'
import {
  anyContainer,
  everyContainer,
  exceptionTo,
  followAdvice,
  lintNames,
  pinning,
  type Settings,
  SHOP,
  toConditions,
} from './lint.ts'

const AGENT = `${SHOP}/agent:7`
const PRIVILEGED = 'c.?securityContext.?privileged.orValue(false)'
const NOT_LATEST = everyContainer("!c.image.endsWith(':latest')")
const HAS_DIGEST = everyContainer("c.image.contains('@sha256:')")

const rule = (expressions: string | string[], spec: object = {}, key?: string) =>
  validatingDocument(
    { validations: [expressions].flat().map((expression) => ({ expression })), ...spec },
    key,
  )
const withException = (expression: string, spec: object) => [
  rule(expression),
  exceptionTo(rule(''), spec),
]
const inNamespace = (name: string) => ({
  matchConstraints: {
    resourceRules: [POD_RULE],
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } },
  },
})

const admits = (image: string, field = 'validations[0]') =>
  `warning spec.${field}.expression: a Pod can pass with ${image}@sha256:… and fail with ${image}, and policy signed adds that digest`
const denies = (image: string) =>
  `warning spec.validations[0].expression: a Pod can pass with ${image} and fail with ${image}@sha256:…, and policy signed adds that digest`
const LATEST = `${SHOP}/app:latest`

// biome-ignore format: one row per line
testVariants<[string, object[], string]>([
  ['forbids latest', [rule(NOT_LATEST)], admits(LATEST)],
  ['forbids latest by the parsed tag', [rule(everyContainer("image(c.image).tag() != 'latest'"))], admits(LATEST)],
  ['forbids latest unless it has a digest', [rule(everyContainer("c.image.contains('@') || !c.image.endsWith(':latest')"))], admits(LATEST)],
  ['forbids latest beside a rule that requires a digest', [rule([HAS_DIGEST, NOT_LATEST])], admits(LATEST, 'validations[1]')],
  ['forbids latest beside a rule that asks the registry', [rule([everyContainer("!has(image.GetMetadata(c.image).config.Volumes)"), NOT_LATEST])], admits(LATEST, 'validations[1]')],
  ['requires a tag', [rule(everyContainer("c.image.contains(':')"))], admits(`${SHOP}/app`)],
  ['requires a version', [rule(everyContainer("c.image.matches(':v[0-9]+[.][0-9]+$')"))], denies(`${SHOP}/app:v1.1`)],
  ['parses the version', [rule(everyContainer("double(c.image.split(':', 2)[1]) >= 1.0"))], denies(`${SHOP}/app:1.0`)],
  ['forbids a name whatever its registry is', [rule(everyContainer("!c.image.endsWith('/log4j:2.14')"))], admits(`${SHOP}/log4j:2.14`)],
  ['lists images in a variable', [rule(everyContainer('c.image in variables.known'), { variables: [{ name: 'known', expression: `['${AGENT}']` }] })], denies(AGENT)],
  ['reads the names in a variable', [rule("variables.names.all(name, !name.endsWith(':latest'))", { variables: [{ name: 'names', expression: 'object.spec.containers.map(c, c.image)' }] })], admits(LATEST)],
  ['lets listed images be privileged', withException(everyContainer(`c.image in exceptions.allowedImages || !${PRIVILEGED}`), { images: [AGENT] }), denies(AGENT)],
  ['filters listed images out first', withException(`object.spec.containers.filter(c, !(c.image in exceptions.allowedValues)).all(c, !${PRIVILEGED})`, { allowedValues: [AGENT] }), denies(AGENT)],
  ['ties latest to the pull policy', [rule(everyContainer("c.image.endsWith(':latest') ? c.imagePullPolicy == 'Always' : true"))], admits(LATEST)],
  ['is about one container of one team', [rule("object.metadata.?labels.team.orValue('') != 'shop' || object.spec.containers.filter(c, c.name == 'main').all(c, !c.image.endsWith(':latest'))")], admits(LATEST)],
  ['applies only to latest', [rule('object.spec.?hostNetwork.orValue(false) == false', { matchConditions: toConditions(anyContainer("c.image.endsWith(':latest')")) })], admits(LATEST, 'matchConditions[0]')],
  ['has an exception for one tag', withException(everyContainer(`!${PRIVILEGED}`), { matchConditions: toConditions(anyContainer(`c.image == '${AGENT}'`)) }), `warning spec.matchConditions[0].expression: the exception applies to ${AGENT} but not to ${AGENT}@sha256:…`],
], oneIn(3))('lint names a ValidatingPolicy that %s, until its advice is followed', async (_, documents, says) => {
  const found = await lintNames([pinning(), ...documents])
  expect(found).toEqual([expect.stringContaining(says)])
  expect(await lintNames([pinning(), ...followAdvice(documents, found.join())])).toEqual([])
})

// biome-ignore format: one row per line
testVariants<[string, object[]]>([
  ['names a registry', [rule(everyContainer(`c.image.startsWith('${SHOP}/')`))]],
  ['requires a digest', [rule(HAS_DIGEST)]],
  ['requires a digest of the parsed name', [rule(everyContainer('image(c.image).containsDigest()'))]],
  ['requires a digest of privileged containers', [rule(everyContainer(`c.image.contains('@') || !${PRIVILEGED}`))]],
  ['requires a tag or a digest', [rule(everyContainer("c.image.contains('@') || c.image.matches(':[^/]+$')"))]],
  ['fails both names in another validation', [rule([NOT_LATEST, everyContainer("!c.image.contains(':latest')")])]],
  ['lists only images that nothing pins', withException(everyContainer(`c.image in exceptions.allowedImages || !${PRIVILEGED}`), { images: ['other.test/agent:7'] })],
  ['spares Pods', [rule(`object.kind == 'Pod' || ${NOT_LATEST}`)]],
  ['is about another kind', [rule(NOT_LATEST, { matchConstraints: { resourceRules: [{ ...POD_RULE, apiGroups: ['shop.test'], resources: ['tasks'] }] } })]],
], oneIn(3))('lint is silent on a ValidatingPolicy that %s', async (_, documents) => {
  expect(await lintNames([pinning(), ...documents])).toEqual([])
})

const TRIAL = pinning({ validationActions: ['Audit'] })
const OTHERS = Array.from({ length: 20 }, (_, at) =>
  pinning({ matchImageReferences: [{ glob: `vendor-${at}.test/db:*` }] }, `vendor-${at}`),
)

// biome-ignore format: one row per line
test.each<[string, object[], Settings, RegExp | undefined]>([
  ['no image policy', [rule(NOT_LATEST)], {}, undefined],
  ['a policy without mutateDigest', [rule(NOT_LATEST), pinning({ validationConfigurations: { mutateDigest: false } })], {}, undefined],
  ['a policy of another cluster', [rule(NOT_LATEST), pinning()], { cluster: 'policies: [rule]' }, undefined],
  ['a policy of another namespace', [rule(NOT_LATEST, inNamespace('shop')), pinning(inNamespace('lab'))], {}, undefined],
  ['a trial', [rule(NOT_LATEST), TRIAL], {}, /^note .* policy signed will add that digest once it denies\./],
  ['a trial and a rule that requires a digest', [rule(HAS_DIGEST), TRIAL], {}, /^note .* requires a digest of \S+, which policy signed adds to Pods only once it denies/],
  ['audit mode', [rule(NOT_LATEST), pinning()], { cluster: 'mode: audit' }, /^note .* once cluster prod is out of audit mode\./],
  ['a trial beside a policy that denies', [rule(NOT_LATEST), TRIAL, ...OTHERS.slice(-1)], {}, /^warning .* policy vendor-19 adds/],
  ['one of many vendors', [rule(everyContainer("!c.image.startsWith('vendor-9.test/') || c.image.endsWith(':stable')")), ...OTHERS], {}, /^warning .* policy vendor-9 adds/],
])('whether the project pins: %s', async (_, documents, settings, says) => {
  expect(await lintNames(documents, settings)).toEqual(says ? [expect.stringMatching(says)] : [])
})

// biome-ignore format: one row per line
test.each<[string, string, object[], string]>([
  ['/web:latest', '*', [], 'app/web:latest'],
  ['/shop/web:latest', '*', [], 'app/shop/web:latest'],
  ['/shop/web:latest', `${SHOP}/web*`, [], `${SHOP}/web:latest`],
  ['/web:latest', `${SHOP}/*`, OTHERS, `${SHOP}/web:latest`],
  ['/web:latest', `${SHOP}/web:*`, OTHERS, `${SHOP}/web:latest`],
])('lint names a ban of the ending %s where %s is pinned', async (ending, glob, others, image) => {
  const ban = rule(everyContainer(`!c.image.endsWith('${ending}')`))
  const own = pinning({ matchImageReferences: [{ glob }] }, 'web')
  expect(await lintNames([...others, own, ban])).toEqual([
    expect.stringContaining(`can pass with ${image}@sha256:… and fail with ${image},`),
  ])
})
