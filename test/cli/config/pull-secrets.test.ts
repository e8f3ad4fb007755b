import { expect, test } from 'vitest'
import { listVariables } from '#cli/common/build/requirements/variables.ts'
import { getConfigWarnings } from '#cli/config/notes.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { hashOf } from '#test/fakes/review.ts'

const server = 'https://api.example.com'
const LOGIN = { server, tokenEnv: 'PULL', namespaces: ['shop'] }
const bearer = [hashOf('bearer')]

const parse = (cluster: object) =>
  parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf('url')], pullSecrets: LOGIN, ...cluster }],
  })

test.each([{ bearer }, { mtls: { subjects: ['CN=api'] } }, { cidrs: ['10.0.0.0/8', '2001::/16'] }])(
  'pullSecrets is accepted with %j',
  (cluster) => expect(parse(cluster).clusters[0]?.pullSecrets).toEqual(LOGIN),
)

test.each([
  ['no second factor', {}, 'pullSecrets: needs bearer'],
  ['the URL token as a bearer token', { bearer: [...bearer, hashOf('url')] }, 'needs bearer'],
  ['a range of all addresses', { cidrs: ['203.0.113.0/24', '::/0'] }, 'needs bearer'],
  ['both halves of all addresses', { cidrs: ['0.0.0.0/1', '128.0.0.0/1'] }, 'needs bearer'],
  ['a wide IPv4 range', { cidrs: ['10.0.0.0/7'] }, 'needs bearer'],
  ['all of IPv4, written as IPv6', { cidrs: ['::ffff:0:0/96'] }, 'needs bearer'],
  ['a wide IPv6 range', { cidrs: ['2000::/15'] }, 'needs bearer'],
  ['the login of policies', { bearer, api: { server, tokenEnv: 'PULL' } }, 'a login of their own'],
  ['no namespace', { bearer, pullSecrets: { ...LOGIN, namespaces: [] } }, 'namespaces'],
  ['a wildcard', { bearer, pullSecrets: { ...LOGIN, namespaces: ['*'] } }, 'name of a namespace'],
])('pullSecrets is refused with %s', (_, cluster, message) => {
  expect(() => parse(cluster)).toThrow(message)
})

test('only the webhooks get the login, and image reviews are warned of that', () => {
  const controller = { server, tokenEnv: 'CONTROLLER', audit: true }
  const config = parse({ bearer, controller, imageReview: true })
  const names = ['mutate', 'validate', 'image-review', 'controller'] as const
  expect(names.filter((name) => listVariables(config, name).includes('PULL'))).toEqual([
    'mutate',
    'validate',
  ])
  expect(getConfigWarnings(config, 0)).toMatchObject([{ path: 'clusters[0].imageReview' }])
})
