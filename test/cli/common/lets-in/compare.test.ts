import { expect, test } from 'vitest'
import {
  AUDIT,
  compare,
  defaultDeny,
  exception,
  expectRow,
  globs,
  load,
  matching,
  type Row,
  rule,
  signer,
  validating,
} from './rows.ts'

const UPDATES = matching({}, ['CREATE', 'UPDATE'])
const labelled = (...values: string[]) =>
  matching({ namespaceSelector: { matchExpressions: [{ key: 'env', operator: 'In', values }] } })

function computing(...issuers: string[]) {
  const identities = issuers.map((issuer, at) => ({ issuer, subjectExpression: `"user-${at}"` }))
  return signer({ attestors: [{ name: 'team', cosign: { keyless: { identities } } }] })
}

test.each<Row>([
  [
    'default deny that goes back to Audit is a loosening',
    [defaultDeny()],
    [defaultDeny(AUDIT)],
    'lets in: policy default-deny stops denying, so images without a known signer get in',
  ],
  [
    'an exception without images and without an end stands out',
    [defaultDeny()],
    [defaultDeny(), exception({ images: undefined, expiresAt: undefined })],
    'lets in: new exception shop/legacy to policy default-deny: EVERY IMAGE in namespace shop, WITHOUT AN END',
  ],
  [
    "a signer's wider glob adds trust beside default deny",
    [defaultDeny(), signer()],
    [defaultDeny(), signer(globs('ghcr.io/*'))],
    'lets in: policy signed lets its signers pass default deny with more images: ghcr.io/*',
  ],
  ['an exception fewer lets in nothing new', [defaultDeny(), exception()], [defaultDeny()]],
  [
    'a glob that reads like an image of Docker Hub may exempt a whole registry',
    [defaultDeny(), exception({ images: ['docker.io/*'] })],
    [defaultDeny(), exception({ images: ['docker.io/*', 'ghcr.io:*'] })],
    /^lets in: wider exception .* also ghcr.io:\* /,
  ],
  [
    'a glob of digests matches every tag of its repository',
    [defaultDeny(), signer(globs('ghcr.io/web:latest'))],
    [defaultDeny(), signer(globs('ghcr.io/web:latest', 'ghcr.io/web@*'))],
    /^lets in: policy signed .* more images: ghcr.io\/web@\*$/,
  ],
  [
    'computed subjects that swap their issuers are other signers',
    [computing('https://a.test', 'https://b.test')],
    [computing('https://b.test', 'https://a.test')],
    /^unclassified: policy signed, attestor team: expressions /,
  ],
  [
    'the first validation that reads the object ends the denial of every update',
    [rule({ ...UPDATES, ...validating('false') })],
    [rule({ ...UPDATES, ...validating('false', 'has(object.spec.hostPID)') })],
    /^unclassified: policy rule: .* is new, so an update /,
  ],
  [
    "default deny that gets a signer's selector may begin to count that signer",
    [defaultDeny(labelled('a')), signer(labelled('a', 'b'))],
    [defaultDeny(labelled('a', 'b')), signer(labelled('a', 'b'))],
    /^unclassified: policy default-deny is stricter, and .* policy signed/,
  ],
])('%s', expectRow)

test('a member that no rule knows is listed, wherever it is', async () => {
  const before = await load([signer(), exception({}, 'signed')])
  const places = [
    'config',
    'config.registries',
    'config.clusters.0',
    'policies.0',
    'policies.0.matchConstraints',
    'policies.0.matchConstraints.resourceRules.0',
    'policies.0.variables.0',
    'policies.0.validations.0',
    'policies.0.attestors.0',
    'policies.0.attestors.0.key',
    'policies.0.exceptions.0',
  ]
  const missed = places.filter((place) => {
    const after = JSON.parse(JSON.stringify(before))
    place.split('.').reduce((value, key) => value[key], after).further = true
    return compare(before, after).length === 0
  })
  expect(missed).toEqual([])
})
