import { expect, test } from 'vitest'
import {
  AUDIT,
  compare,
  defaultDeny,
  exception,
  expectRow,
  globs,
  load,
  type Row,
  signer,
} from './rows.ts'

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
