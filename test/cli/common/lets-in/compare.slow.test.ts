// @module-tag full
import { describe, expect, test } from 'vitest'
import { formatWithIndex } from '#cli/common/build/embed.ts'
import { parseDeployment } from '#shared/deployment/embedded.ts'
import {
  AUDIT,
  block,
  COUNT,
  compare,
  defaultDeny,
  digest,
  exception,
  expectRow,
  globs,
  IN_SHOP,
  keyless,
  load,
  matching,
  type Row,
  rewrite,
  rule,
  signer,
  trusting,
  validating,
  where,
} from './rows.ts'

const DENY = defaultDeny()
const END = 'until 2027-03-31T00:00:00Z'
const NAMED = 'object.metadata.name == "web"'
const OF_RULE = [{ images: undefined }, 'rule', 'ValidatingPolicy'] as const

const blockList = (subjects: string[]) =>
  signer(
    { ...keyless(subjects), validationConfigurations: { required: false } },
    'stolen',
    `${COUNT} > 0`,
  )
const inNamespaces = (operator: string, ...values: string[]) => ({
  namespaceSelector: {
    matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator, values }],
  },
})
const central = (names: string) => [
  { config: { exceptions: { central: 'shop' } } },
  exception(where(`request.namespace in [${names}]`)),
]

describe('a loosening is named:', () => {
  test.each<Row>([
    [
      'a new exception',
      [DENY],
      [DENY, exception()],
      `lets in: new exception shop/legacy to policy default-deny: ghcr.io/old/* in namespace shop, ${END}`,
    ],
    [
      'an exception to a trial, which will deny later',
      [defaultDeny(AUDIT)],
      [defaultDeny(AUDIT), exception()],
      /^lets in: new exception shop\/legacy to policy default-deny \(on trial\): /,
    ],
    [
      'further images of an exception, the widest first',
      [DENY, exception()],
      [DENY, exception({ images: ['ghcr.io/old/*', 'quay.io/a:1', 'quay.io/b*'] })],
      `lets in: wider exception shop/legacy to policy default-deny: also quay.io/b*, quay.io/a:1 in namespace shop, ${END}`,
    ],
    [
      'a digest that no tag of an exception has to point to',
      [DENY, exception({ images: ['ghcr.io/old:1*'] })],
      [DENY, exception({ images: [`ghcr.io/old:1@${digest('a')}`] })],
      /^lets in: wider exception .* also ghcr.io\/old:1@sha256:a/,
    ],
    [
      'an exception that loses its end',
      [DENY, exception()],
      [DENY, exception({ expiresAt: undefined })],
      `lets in: wider exception shop/legacy to policy default-deny: ghcr.io/old/* in namespace shop, WITHOUT AN END (before: ghcr.io/old/* in namespace shop, ${END})`,
    ],
    [
      'an exception that is renewed after its end',
      [DENY, exception({ expiresAt: '2027-02-01T00:00:00Z' })],
      [DENY, exception()],
      /^lets in: new exception/,
    ],
    [
      'a further namespace of an exception',
      [DENY, ...central('"a"')],
      [DENY, ...central('"a", "b"')],
      /^lets in: wider exception .* in namespaces a, b, .*before: .* in namespace a,/,
    ],
    [
      'an exception for all namespaces, and its entry in the config',
      [DENY],
      [DENY, exception(where()), { config: { exceptions: { clusterWide: ['shop/legacy'] } } }],
      /^lets in: new exception .* in EVERY NAMESPACE/,
      'lets in: the config: exceptions.clusterWide gains "shop/legacy", so such an exception may apply in every namespace',
    ],
    [
      "an exception that a cluster's list has left out so far",
      [DENY, exception(), { cluster: { exceptions: [] } }],
      [DENY, exception()],
      /^lets in: cluster eu: new exception/,
    ],
    [
      'a new signer beside default deny',
      [DENY],
      [DENY, signer()],
      'lets in: new signer in policy signed: the images ghcr.io/shop/* pass policy default-deny if they are signed by the key awskms:///alias/release',
    ],
    [
      'a signer whose trial ends beside default deny',
      [DENY, signer(AUDIT)],
      [DENY, signer()],
      /^lets in: new signer in policy signed/,
    ],
    [
      'a signer for more namespaces beside default deny',
      [DENY, signer(matching(inNamespaces('In', 'a')))],
      [DENY, signer(matching(inNamespaces('In', 'a', 'b')))],
      /^lets in: policy signed lets its signers pass default deny in the namespaces with .* in \(a, b\)/,
    ],
    [
      'another key',
      [signer()],
      [signer(trusting('thief'))],
      'lets in: policy signed, attestor team: trusts a new signer, the key awskms:///alias/thief',
    ],
    [
      'a further identity',
      [signer(keyless(['ann']))],
      [signer(keyless(['ann', 'bob']))],
      'lets in: policy signed, attestor team: trusts a new signer, bob at https://id.test',
    ],
    [
      'a log that is ignored',
      [signer(keyless(['ann']))],
      [signer(keyless(['ann'], { insecureIgnoreSCT: true }))],
      /^lets in: policy signed, attestor team: insecureIgnoreSCT changes from false to true, so /,
    ],
    [
      'a signer fewer in a block list',
      [blockList(['ann', 'bob'])],
      [blockList(['ann'])],
      'lets in: policy stolen, attestor team: stops blocking what is signed by bob at https://id.test',
    ],
    [
      'a narrower glob',
      [signer()],
      [signer(globs('ghcr.io/shop/web:*'))],
      'lets in: policy signed stops checking the images ghcr.io/shop/*, except for ghcr.io/shop/web:*',
    ],
    [
      'a selector that leaves out more',
      [rule(matching(inNamespaces('NotIn', 'a')))],
      [rule(matching(inNamespaces('NotIn', 'a', 'b')))],
      /^lets in: policy rule checks only the namespaces with \S+ notin \(a, b\) \(before: .*\(a\)\)$/,
    ],
    [
      'a further condition',
      [rule()],
      [rule(where(NAMED))],
      `lets in: policy rule checks a request only if ${NAMED}`,
    ],
    [
      'an operation fewer',
      [rule(matching({}, ['CREATE', 'UPDATE']))],
      [rule()],
      'lets in: policy rule stops checking UPDATE of v1 pods',
    ],
    [
      'a validation fewer',
      [rule(validating('true', NAMED))],
      [rule()],
      `lets in: policy rule drops the validation "${NAMED}"`,
    ],
    [
      'a policy that fails open',
      [signer()],
      [signer({ failurePolicy: 'Ignore' })],
      /^lets in: policy signed: failurePolicy changes from "Fail" to "Ignore", so /,
    ],
    [
      "a policy that a cluster's list leaves out",
      [DENY, signer()],
      [DENY, signer(), { cluster: { policies: ['signed'] } }],
      'lets in: cluster eu: policy default-deny is gone, so images without a known signer get in',
    ],
    [
      'a block that is gone',
      [DENY, block('a')],
      [DENY],
      `lets in: policy block is gone, so these digests get in again: ${digest('a')}`,
    ],
    [
      'a digest fewer in a block',
      [block('a', 'b')],
      [block('a')],
      `lets in: policy block stops blocking ${digest('b')}`,
    ],
    [
      'a cluster in audit mode',
      [DENY],
      [DENY, { cluster: { mode: 'audit' } }],
      'lets in: cluster eu: mode changes from "enforce" to "audit", so nothing is denied',
    ],
    [
      'webhooks that leave out a namespace',
      [DENY],
      [DENY, { cluster: { webhooks: inNamespaces('NotIn', 'a') } }],
      /^lets in: cluster eu: the webhooks send only the namespaces with .* \(before: all namespaces\)$/,
    ],
  ])('%s', expectRow)
})

describe('a change is unclassified:', () => {
  const lax = (spec = {}) => signer({ validationConfigurations: spec }, 'lax')
  const any = signer(validating(`images.containers.exists(image, ${COUNT} > 0)`))
  const reading = rule(validating('size(exceptions.allowedValues) == 0'))
  test.each<Row>([
    [
      'an edited variable',
      [signer()],
      [signer({}, 'signed', `${COUNT} < 0`)],
      /^unclassified: policy signed: variables.unsigned /,
    ],
    [
      'an edited validation',
      [rule({ validations: [{ expression: NAMED, message: 'no' }] })],
      [rule({ validations: [{ expression: 'true', message: 'no' }] })],
      'unclassified: policy rule: the validation "no" is edited',
    ],
    [
      'another condition of an exception',
      [DENY, exception(where(IN_SHOP, NAMED))],
      [DENY, exception(where(IN_SHOP, 'true'))],
      /^unclassified: changed exception .*, if true \(before: .*, if object/,
    ],
    [
      'a condition fewer, which may have ended in an error',
      [rule(where(NAMED))],
      [rule()],
      `unclassified: policy rule: matchConditions loses ${NAMED}`,
    ],
    [
      'an exception fewer, whose error a ValidatingPolicy may have denied for',
      [rule(), exception({ ...OF_RULE[0], ...where(IN_SHOP, NAMED) }, OF_RULE[1], OF_RULE[2])],
      [rule()],
      /^unclassified: exception shop\/legacy to policy rule is gone/,
    ],
    [
      'an exception fewer, which an expression reads',
      [reading, exception({ ...OF_RULE[0], allowedValues: ['a'] }, OF_RULE[1], OF_RULE[2])],
      [reading],
      /^unclassified: policy rule is stricter, and its expressions read its exceptions/,
    ],
    [
      'an exception fewer, if one signed image is enough for all',
      [any, exception({}, 'signed')],
      [any],
      /^unclassified: policy signed is stricter, and a further image may satisfy/,
    ],
    ['a new rewrite', [DENY], [DENY, rewrite()], /^unclassified: policy mirror is new, and /],
    [
      'an edited rewrite',
      [rewrite()],
      [rewrite('Object{metadata: Object.metadata{}}')],
      /^unclassified: policy mirror: mutations /,
    ],
    [
      'a wider check beside a rewrite',
      [rewrite(), signer()],
      [rewrite(), signer(globs('ghcr.io/*'))],
      /^unclassified: policy signed is stricter, and it may cover an image that policy mirror /,
    ],
    [
      'a policy that pins the tags of which another wants a digest',
      [lax({ mutateDigest: false })],
      [lax({ mutateDigest: false }), signer()],
      /^unclassified: policy signed is new, and the verdict of policy lax may depend on /,
    ],
    [
      'a policy that verifies what another one requires',
      [signer({}, 'lax', `${COUNT} > 1`)],
      [signer({}, 'lax', `${COUNT} > 1`), signer()],
      /^unclassified: policy signed is new, and what it verifies may satisfy `required` in policy lax/,
    ],
    [
      'another endpoint',
      [DENY],
      [DENY, { config: { endpoint: 'https://other.test' } }],
      /^unclassified: the config: endpoint changes from .* to "https:\/\/other.test"$/,
    ],
    [
      'a further token, whose hash is not shown',
      [DENY],
      [DENY, { cluster: { tokens: ['0'.repeat(64), 'f'.repeat(64)] } }],
      'unclassified: cluster eu: tokens gains an entry',
    ],
  ])('%s', expectRow)
})

describe('nothing new gets in:', () => {
  test.each<Row>([
    ['by the same files', [DENY, signer(), exception()], [exception(), signer(), DENY]],
    ['if the trial of default deny ends', [defaultDeny(AUDIT)], [DENY]],
    ['by default deny itself', [signer()], [signer(), DENY]],
    ['by a signer without default deny', [rule()], [rule(), signer()]],
    ['by a signer on trial beside default deny', [DENY], [DENY, signer(AUDIT)]],
    ['by a wider glob without default deny', [signer()], [signer(globs('ghcr.io/*'))]],
    ['by an identity fewer', [signer(keyless(['ann', 'bob']))], [signer(keyless(['ann']))]],
    ['by a new block', [DENY, signer(), rewrite()], [DENY, signer(), rewrite(), block('a')]],
    ['by a further digest in a block', [block('a')], [block('a', 'b')]],
    ['by a further validation of a rule', [rule()], [rule(validating('true', NAMED))]],
    ['by a namespace fewer', [DENY, ...central('"a", "b"')], [DENY, ...central('"a"')]],
    [
      'by an exception that is narrower and ends sooner',
      [DENY, exception()],
      [DENY, exception({ images: ['ghcr.io/old/a:1'], expiresAt: '2027-03-02T00:00:00Z' })],
    ],
    [
      'by another message',
      [rule()],
      [rule({ validations: [{ expression: 'true', message: 'no' }] })],
    ],
    ['by a contact', [DENY], [DENY, { config: { contact: '#security' } }]],
    ['if a cluster begins to enforce', [DENY, { cluster: { mode: 'audit' } }], [DENY]],
  ])('%s', expectRow)
})

test('the deployment that a function holds does not differ from its files', async () => {
  const vendor = signer(keyless(['ann']), 'vendor')
  const files = await load([DENY, signer(), vendor, block('a'), rule(), rewrite(), exception()])
  const embedded = parseDeployment(await formatWithIndex({ ...files, hash: 'a' }))
  expect(compare(embedded, files)).toEqual([])
})
