import { expect, test } from 'vitest'
import { excludeStrangers, readRun, SAFE_TRIGGERS } from '#shared/tools/fleet/signers/github.ts'

const SHOP = 'https://github.com/acme/shop'
const AT_TAG = `${SHOP}/.github/workflows/release.yml@refs/tags/v1`
const ON_MAIN = `${SHOP}/.github/workflows/release.yml@refs/heads/main`
const REUSABLE = 'https://github.com/tools/ci/.github/workflows/sign.yml@refs/tags/v3'

test.each([
  ["any event for the vendor's own workflow at a tag", AT_TAG, AT_TAG, undefined],
  ['only safe events for a branch', ON_MAIN, ON_MAIN, SAFE_TRIGGERS],
  ['only safe events for a reusable workflow at a tag', REUSABLE, ON_MAIN, SAFE_TRIGGERS],
])('a printed attestor requires the repository, and allows %s', (_, subject, caller, events) => {
  const run = readRun({ sourceRepositoryURI: SHOP, buildConfigURI: caller, buildTrigger: 'push' })
  const identities = [{ issuer: 'https://token.actions.githubusercontent.com', subject }]
  const { keyless, triggers } = excludeStrangers({ identities }, subject, run)
  expect(keyless.additionalExtensions).toEqual({ sourceRepositoryURI: SHOP })
  expect(triggers?.events).toEqual(events)
})

const GROUP = 'https://gitlab.com/acme/tools'
const PIPELINE = `${GROUP}/agent//.gitlab-ci.yml@refs/heads/main`

test.each([
  ['a pipeline', { subject: PIPELINE }, {}],
  [
    'a pattern',
    { subjectRegExp: '^https://gitlab.com/acme/.+$' },
    { sourceRepositoryOwnerURI: GROUP },
  ],
])("a printed attestor for %s on GitLab requires the namespace's number", (_, names, more) => {
  const number = { sourceRepositoryOwnerIdentifier: '1001' }
  const run = readRun({ sourceRepositoryOwnerURI: GROUP, ...number })
  const identities = [{ issuer: 'https://gitlab.com', ...names }]
  const { keyless } = excludeStrangers({ identities }, PIPELINE, run)
  expect(keyless.additionalExtensions).toEqual({ ...number, ...more })
})
