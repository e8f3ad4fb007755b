import { chmod, readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { readSavedLogins } from '#cli/common/logins/saved-logins.ts'
import { readConfig } from '#cli/config/files.ts'
import { runningPod } from '#test/fakes/running.ts'
import { FILE, type Setup, startRegistries } from './saved-logins.ts'

const { locked, other, imageAt, LOGIN, DOCKER, createProject, listSent } = await startRegistries()

test('another registry does not get the login, and a credential helper inherits nothing', async () => {
  const helper = '#!/bin/sh\nexport -p > "$HOME/inherited"\necho {}\n'
  const { at, run } = await createProject({
    files: { '.docker/config.json': '{"credsStore":"test"}', 'docker-credential-test': helper },
  })
  await chmod(at('docker-credential-test'), 0o700)
  expect([(await run(`verify ${imageAt(other)}`)).code, listSent(other)]).toEqual([1, []])
  expect(await readFile(at('inherited'), 'utf8')).toMatch(/^(?!.*(ROBOT|PASSWORD|SEAL)).*HOME/s)
  expect(process.env).not.toHaveProperty('ROBOT')
})

test.each(['scan @pod.json --verify-images', 'simulate -f @pod.json'])(
  "%s may run on a pull request's config, and takes nothing from the file",
  async (line) => {
    const { code, out, err } = await (await createProject()).run(line)
    expect([code === 0, locked.requests.length > 0, listSent()]).toEqual([false, true, []])
    expect(out + err).toContain(
      'PASSWORD is not set, and this command takes no login from secrets.env',
    )
  },
)

test("scan sends Docker's login to no other registry", async () => {
  const pod = JSON.stringify(runningPod('api', [[imageAt(other), imageAt(other)]]))
  const { run } = await createProject({ files: { '.docker/config.json': DOCKER, 'pod.json': pod } })
  expect([(await run('scan @pod.json --verify-images')).code, listSent(other)]).toEqual([2, []])
})

const AZURE = { tenantEnv: 'TENANT', clientIdEnv: 'CLIENT', clientSecretEnv: 'SECRET' }
const withPassword = (passwordEnv: string) => ({ credentials: [{ ...LOGIN, passwordEnv }] })
const api = { server: 'https://api.shop.test', tokenEnv: 'SECRET' }

test.each<[string, Setup, string[]]>([
  ['only what a login names', {}, ['ROBOT', 'PASSWORD']],
  ["no sealing key under init's name", { registries: withPassword('COUNTERSIGN_SEAL') }, ['ROBOT']],
  ['no AWS key', { registries: withPassword('AWS_SECRET_ACCESS_KEY') }, ['ROBOT']],
  [
    "no cluster's token",
    {
      registries: withPassword('SECRET'),
      config: { clusters: [{ name: 'prod', tokens: ['a'.repeat(64)], api }] },
    },
    ['ROBOT'],
  ],
  [
    'nothing that is stored in AWS',
    { config: { secrets: { variables: { PASSWORD: { parameter: 'robot' } } } } },
    ['ROBOT'],
  ],
  [
    "a cloud's login that also serves its keys",
    {
      registries: { credentials: [{ provider: 'azure', ...AZURE }] },
      config: { kms: { azure: AZURE } },
    },
    Object.values(AZURE),
  ],
  [
    'no such login for another registry',
    { registries: withPassword('SECRET'), config: { kms: { azure: AZURE } } },
    ['ROBOT'],
  ],
])('the file gives %s', async (_, setup, names) => {
  const more = ['COUNTERSIGN_SEAL', 'AWS_SECRET_ACCESS_KEY', ...Object.values(AZURE)]
  const files = { 'secrets.env': FILE + more.map((name) => `${name}=a\n`).join('') }
  const { file } = await createProject({ ...setup, files })
  const { values } = await readSavedLogins({ config: (await readConfig(file)).config, file }, {})
  expect([...values.keys()].sort()).toEqual(names.toSorted())
})
