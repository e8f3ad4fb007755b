import { describe } from 'vitest'
import { SHORT_NAME_SUFFIX, URL_HASH_SUFFIX } from '#shared/policy/types.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import { good, PASSES, signed, testRows, useImages, WARNS } from './rows.ts'

useImages()

describe('a digest map that cannot work', () => {
  const spec = '  validationConfigurations: {verifyDigest: false}'
  testRows([
    [
      'is warned of, and stops nothing',
      () => ({
        after: { policies: [signed({ spec })], cluster: { replacements: { tags: true } } },
      }),
      PASSES,
      /^warning: prod: the digest map cannot work for policy signed/m,
    ],
  ])
})

describe('a stored webhook without hashes that names a MutatingPolicy which the new version lacks', () => {
  const route = 'mpol/mutate/first'
  const advice = 'prod: the webhooks name first, .* Run `countersign sync` first'
  testRows([
    [
      'stops the deployment before it begins',
      () => ({ after: good(), route }),
      '1',
      new RegExp(
        `^error: ${advice}.*\\n${DEPLOY_SAYS.nothingDeployed}. ${DEPLOY_SAYS.serving} the previous`,
      ),
    ],
    [
      'asks for a commit if Flux applies it',
      () => ({ after: good(), route, labels: { 'kustomize.toolkit.fluxcd.io/name': 'hooks' } }),
      '1',
      /name first, .* First, generate .*--cluster prod`.*commit them for Flux/,
    ],
    [
      'stops nothing if its URL has hashes',
      () => ({ after: good(), route: `${route}/a-b-c-d-10${URL_HASH_SUFFIX}` }),
      PASSES,
      /^Checked/,
    ],
    [
      'stops nothing if it only pins',
      () => ({ after: good(), route: 'ivpol/mutate/first' }),
      PASSES,
      /^Checked/,
    ],
    [
      'is not assumed if a policy is removed and the webhooks cannot be read',
      () => ({
        before: { policies: [signed(), signed({ name: 'first' })] },
        after: good(),
        route: null,
      }),
      PASSES,
      /^Comparing/,
    ],
    [
      'is only warned of under deployCheck: warn',
      () => ({ after: good(WARNS), route }),
      '0 deploy',
      new RegExp(`^warning: ${advice}`),
    ],
  ])
})

describe('a webhook with a short name of other policies', () => {
  const route = `ivpol/validate/0123456789abcdef.p000-001${SHORT_NAME_SUFFIX}`
  testRows([['stops nothing', () => ({ after: good(), route }), PASSES, /^Checked/]])
})
