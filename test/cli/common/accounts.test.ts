import { expect, test } from 'vitest'
import { leavesAccountOpen, listChoices } from '#cli/common/identities/accounts.ts'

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
