import { expect, test } from 'vitest'
import { findFlaw } from '#cli/commands/verify/policy/pattern.ts'
import { leavesAccountOpen, listChoices } from '#cli/common/identities/accounts.ts'
import {
  explainMissingAnchor,
  explainOpenClusters,
  explainWideIssuer,
} from '#cli/common/identities/mistakes.ts'
import { GITHUB_ISSUER } from '#cli/common/sample-policies/init.ts'

const PIPELINE = 'https://ci.example/acme/release'
const ADDRESS = 'ci@acme.example'

// biome-ignore format: one row per line
test.each([
  ['admits', '^https://ci.example/.*$', PIPELINE],
  ['admits', '^https://ci.example/acme.*$', PIPELINE],
  ['admits', '^https://ci.example/[^/]+/release$', PIPELINE],
  ['admits', 'https://ci.example/acme/release', PIPELINE],
  ['admits', '^https://ci.example/(acme|a.me)/.*$', PIPELINE],
  ['admits', '^ci@.*$', ADDRESS],
  ['admits', String.raw`^.*acme\.example$`, ADDRESS],
  ['admits', String.raw`^.*@gmail\.com$`, 'acme@gmail.com'],
  ['admits', '^acme.*$', 'acme/release'],
  ['keeps out', '^https://ci.example/acme/.*$', PIPELINE],
  ['keeps out', '^https://ci.example/(acme|labs)/.*$', PIPELINE],
  ['keeps out', String.raw`^.*@acme\.example$`, ADDRESS],
  ['keeps out', '^acme/.*$', 'acme/release'],
])("a pattern %s the issuer's other customers: %s, where the vendor is %s", (effect, pattern, identity) => {
  const isOpen = listChoices(pattern).some((choice) => leavesAccountOpen(choice, identity))
  expect(isOpen ? 'admits' : 'keeps out').toBe(effect)
})

// biome-ignore format: one row per line
test.each([
  ['any owner on GitHub', '^https://github.com/.*$', GITHUB_ISSUER, 'https://github.com/acme/shop/.github/workflows/a.yml@refs/heads/main'],
  ['any mail domain', '^ci@.*$', 'https://accounts.google.com', ADDRESS],
  ['a domain that looks alike', '^ci@eu.acme.example$', 'https://ci.example', 'ci@eu.acme.example'],
  ['longer names', PIPELINE, 'https://ci.example', PIPELINE],
])('no policy is printed for a pattern that matches %s', (_, pattern, issuer, identity) => {
  const signed = { identity, issuer, hasRepository: false, hasOwnRoots: false }
  expect(findFlaw(pattern, signed)).toContain('strangers')
})

test('a pattern for every issuer, and one without anchors, are mistakes', () => {
  expect(explainWideIssuer('^https://.*$')).toContain('matches every issuer')
  expect(explainMissingAnchor(PIPELINE)).toContain('trusts longer names')
})

test('a pattern for every cluster of a cloud is a mistake, and one for a project is none', () => {
  const explain = (project: string) =>
    explainOpenClusters(`^https://container.googleapis.com/v1/projects/${project}/.+$`, 'builder$')
  expect(explain('.+')).toContain('their clusters of GKE')
  expect(explain('shop')).toBeUndefined()
})
