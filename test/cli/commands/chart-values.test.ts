import { generateKeyPairSync } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { clientPki, mountSecret } from '#test/fakes/served.ts'
import { HELM_SAYS } from '#test/sentences/deploy.ts'
import { CONFIG, POLICY, PROJECT, SECOND, saved } from './saved-project.ts'

const VALUES = 'chart-values --config @/countersign.yaml'
const HALF_A_MIB = `\n#${'.'.repeat(2 ** 19)}\n`
const { ca, key } = clientPki('cluster')
const withCa = (file: string) =>
  `${CONFIG}    api: { server: "https://127.0.0.1:1", tokenEnv: TOKEN, caFile: "${file}" }\n`

test('prints the config, every policy file and the files that the config names', async () => {
  const pem = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    .publicKey.export({ type: 'spki', format: 'pem' })
    .toString()
  const config = `${withCa('./cas/prod.pem')}policyBundle: { url: "https://127.0.0.1:1/a.json", key: { file: a.pub } }\nregistries: { tls: [{ host: harbor.example.com, caFile: harbor.pem }] }\n`
  const { run } = await saved({
    ...PROJECT,
    'countersign.yaml': config,
    'policies/team/b.yml': SECOND,
    'cas/prod.pem': key + ca,
    'a.pub': pem,
    'harbor.pem': key + ca,
    'secrets.env': 'SEAL=secret',
  })
  const { code, out, err } = await run(VALUES)
  expect(code).toBe(0)
  expect(err).toMatch(
    new RegExp(`^${HELM_SAYS.unchecked} .*audit --policies policies.*countersign status.*\n$`),
  )
  expect(parse(out)).toEqual({
    config,
    policies: { 'a.yaml': POLICY, 'team/b.yml': SECOND },
    files: { 'cas/prod.pem': `${ca.trim()}\n`, 'a.pub': pem, 'harbor.pem': `${ca.trim()}\n` },
  })
})

test.each([
  ['another folder', 'gitops/rules', 'gitops/rules/a.yaml', 'a.yaml'],
  ['a rendered file', 'rendered.yaml', 'rendered.yaml', 'policies.yaml'],
])('puts the policies of %s where the chart mounts them', async (_, where, file, name) => {
  const { run } = await saved({
    'countersign.yaml': CONFIG.replace('policies: policies', `policies: ${where}`),
    [file]: POLICY,
  })
  const { out, err } = await run(VALUES)
  expect(err).toContain(`audit --policies ${where}`)
  expect(parse(out)).toEqual({
    config: CONFIG,
    policies: { [name]: POLICY },
    files: {},
  })
})

test("prints where the Pods need a token for Vault's Kubernetes login", async () => {
  const config = `${CONFIG}kms: { vault: { address: "https://vault.test", kubernetes: { role: a } } }\n`
  const { run } = await saved({ ...PROJECT, 'countersign.yaml': config })
  expect(parse((await run(VALUES)).out).vault).toEqual({
    tokenFile: '/var/run/secrets/vault/token',
  })
})

test.each([
  ['an invalid policy', { 'policies/a.yaml': 'kind: [' }, /policies\/a\.yaml/],
  [
    'policies that do not fit into a ConfigMap',
    { 'policies/a.yaml': POLICY + HALF_A_MIB, 'policies/b.yaml': SECOND + HALF_A_MIB },
    /policies +the files have \d+ bytes.*configInImage/,
  ],
  [
    'a file that a volume would hide',
    {
      'countersign.yaml': withCa('tls/ca.pem'),
      'tls/ca.pem': ca,
    },
    /tls\/ca\.pem +the chart cannot mount/,
  ],
  [
    "a file outside the config's folder",
    { 'team/countersign.yaml': withCa('../ca.pem'), 'team/policies/a.yaml': POLICY, 'ca.pem': ca },
    /\.\.\/ca\.pem +the chart cannot mount/,
  ],
])('prints nothing for %s', async (_, files, message) => {
  const { run } = await saved({ ...PROJECT, ...files })
  const line = 'team/countersign.yaml' in files ? VALUES.replace('@', '@/team') : VALUES
  expect(await run(line)).toEqual({ code: 2, out: '', err: expect.stringMatching(message) })
})

test('each policy of a ConfigMap volume is read once, also while its old version is there', async () => {
  const { run, at } = await saved({ 'countersign.yaml': CONFIG })
  mountSecret(at('policies'), { 'a.yaml': 'old' })
  mountSecret(at('policies'), { 'a.yaml': POLICY, 'team/b.yaml': SECOND })
  expect(readFileSync(at('policies/..data/a.yaml'), 'utf8')).toBe(POLICY)
  expect((await run('lint --strict --config @/countersign.yaml')).out).toBe(
    '2 files, 2 policies: no errors, 0 warnings\n',
  )
})
