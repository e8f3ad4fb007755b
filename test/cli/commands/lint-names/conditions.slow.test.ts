import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import {
  anyContainer,
  everyContainer,
  exceptionTo,
  followAdvice,
  lintNames,
  pinning,
  SHOP,
  toConditions,
} from './lint.ts'

const RELEASES = anyContainer("c.image.matches(':[0-9.]+$')")
const LEGACY = `${SHOP}/legacy:2.1`
const IS_LEGACY = anyContainer(`c.image == '${LEGACY}'`)
/** With a digest, the text behind the first colon is no number. */
const IS_RECENT = anyContainer("double(c.image.split(':', 2)[1]) >= 1.0")
const UNPINNING = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }

const policyIf = (condition: string, spec: object = {}) => [
  pinning({ matchConditions: toConditions(condition), ...spec }),
]
const exceptionIf = (condition: string, spec: object = {}) => [
  pinning(),
  exceptionTo(pinning(), {
    matchConditions: toConditions("request.namespace == 'shop'", condition),
    ...spec,
  }),
]

const GETS_PAST =
  /^warning spec.matchConditions\[0\].expression: .* whoever writes a digest gets past the policy\. /
const ENDS = /^warning spec.matchConditions\[1\].expression: .* so a digest ends the exception\. /

// biome-ignore format: one row per line
test.each<[string, object[], RegExp]>([
  ['selects versions', policyIf(RELEASES), /holds for app:1\.0 but not for app:1\.0@sha256:…, so whoever writes a digest gets past the policy\. .* as in c\.image\.split/],
  ['selects versions in a project that pins nothing', policyIf(RELEASES, UNPINNING), GETS_PAST],
  ['selects a commit', policyIf(anyContainer("c.image.matches(':git-[0-9a-f]{40}$')")), GETS_PAST],
  ['selects the end of a tag', policyIf(anyContainer("c.image.endsWith('-prod')")), GETS_PAST],
  ['selects the end of a path', policyIf(anyContainer("c.image.endsWith('/web:stable')")), GETS_PAST],
  ['reads the parsed tag', policyIf(anyContainer("image(c.image).tag() == 'stable'")), GETS_PAST],
  ['wants a registry and a tag', policyIf(anyContainer("c.image.startsWith('quay.test/') && c.image.endsWith(':stable')")), GETS_PAST],
  ['reads only a template', policyIf(`has(object.spec.template) && ${RELEASES.replace('spec', 'spec.template.spec')}`), GETS_PAST],
  ['reads only a StatefulSet', policyIf(`object.kind == 'StatefulSet' && ${RELEASES.replace('spec', 'spec.template.spec')}`), GETS_PAST],
  ['reads an image volume', policyIf("object.spec.?volumes.orValue([]).exists(v, has(v.image) && v.image.reference.endsWith(':stable'))"), GETS_PAST],
  ['matters only in one namespace', policyIf(`request.namespace == 'shop' && ${RELEASES}`), GETS_PAST],
  ['raises an error that the policy ignores', policyIf(IS_RECENT, { failurePolicy: 'Ignore' }), GETS_PAST],
  ['raises an error that denies', policyIf(IS_RECENT), /raises an error for app:1\.0@sha256:…, so no image with a digest passes/],
  ['is on trial', policyIf(RELEASES, { validationActions: ['Audit'] }), /^note .* gets past the policy once it denies/],
  ['names the image of an exception', exceptionIf(IS_LEGACY, { images: [LEGACY] }), new RegExp(`${ENDS.source}[^,]*, as in \\S+$`)],
  ['names an image that the exception does not list', exceptionIf(IS_LEGACY), new RegExp(`${ENDS.source}.* list the image in the exception's .images., or any digest is exempt$`)],
  ['exempts all but one tag', exceptionIf(everyContainer("!c.image.endsWith(':prod')")), /^warning .* holds for app:prod@sha256:… but not for app:prod, so whoever writes a digest gets the exception/],
])('lint names a condition that %s, until its advice is followed', async (_, documents, says) => {
  const found = await lintNames(documents)
  expect(found).toEqual([expect.stringMatching(says)])
  expect(await lintNames(followAdvice(documents, found.join()))).toEqual([])
})

// biome-ignore format: one row per line
test.each<[string, object[]]>([
  ['reads only the start of a name', policyIf(anyContainer(`c.image.startsWith('${SHOP}/')`))],
  ['reads the repository', policyIf(anyContainer("image(c.image).repository() == 'shop/web'"))],
  ['allows for a digest in its pattern', policyIf(anyContainer("c.image.matches(':v[0-9.]+(@.*)?$')"))],
  ['only brings an image under the policy', policyIf(anyContainer("!c.image.endsWith(':dev')"))],
  ['compares the images of an update', policyIf('oldObject == null || object.spec.containers.map(c, c.image) != oldObject.spec.containers.map(c, c.image)')],
  ['exempts one digest', exceptionIf(anyContainer(`c.image == '${LEGACY}@sha256:${'a'.repeat(64)}'`))],
  ['belongs to an exception that has expired', exceptionIf(IS_LEGACY, { expiresAt: '2020-01-01T00:00:00Z' })],
  ['a printed policy has', renderVendorPolicies(2).map(({ text }) => parse(text))],
])('lint is silent on a condition that %s', async (_, documents) => {
  expect(await lintNames(documents)).toEqual([])
})

test('an exception to two policies gets one warning', async () => {
  const policies = [pinning(), pinning({}, 'scanned')]
  const policyRefs = policies.map(({ kind, metadata }) => ({ kind, ...metadata }))
  const exception = exceptionTo(pinning(), { policyRefs, matchConditions: toConditions(IS_LEGACY) })
  expect(await lintNames([...policies, exception])).toHaveLength(1)
})
