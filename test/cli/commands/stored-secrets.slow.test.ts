import { writeFile } from 'node:fs/promises'
import { expect, onTestFinished, test } from 'vitest'
import { createProjectClients } from '#cli/common/local/project-clients.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { createWorld } from '#test/fakes/world.ts'
import {
  createStoredProject,
  STORED,
  sealingSecret,
} from '#test/functions/adapters/secrets/setup.ts'
import { CONFIG, folder } from './doctor-setup.ts'
import { at, aws, run, TWO_CLUSTERS, testDoctor, useStoredSecrets } from './stored-secrets-setup.ts'

useStoredSecrets()

testDoctor([
  ['is good', sealingSecret('a'), undefined, 'ok', 'read SEAL with your AWS credentials'],
  ['is missing', undefined, undefined, 'fail', 'secret seal: answered 400 ResourceNotFound'],
  ['is closed to the user', undefined, 'AccessDeniedException', 'warn', 'AccessDeniedException'],
])

test('serve does not start without a stored variable, and names only that', async () => {
  await writeFile(at('countersign.yaml'), TWO_CLUSTERS)
  aws.values.set('seal', sealingSecret('a'))
  const { code, err } = await run('serve', '--behind-proxy', '--listen', '127.0.0.1', '--port', '0')
  expect([code, err]).toEqual([
    2,
    expect.stringContaining('LAB cannot be read from SSM parameter lab'),
  ])
  expect(err).not.toContain('SEAL')
})

test('verify logs in with a stored password, and warns if it cannot read it', async () => {
  const world = await createWorld()
  const registry = await startRegistry({
    auth: { kind: 'basic', username: 'robot', password: 'robot' },
  })
  for (const each of [world, registry]) onTestFinished(() => each.close())
  await world.push('app', ['release'])
  for (const [name, found] of world.registry.repositories) registry.repositories.set(name, found)
  const { host } = registry
  await writeFile(at('key.pem'), world.keys.release)
  await writeFile(
    at('countersign.yaml'),
    `${CONFIG}registries:
  plainHttp: ["${host}"]
  credentials: [{ host: "${host}", usernameEnv: ROBOT, passwordEnv: ROBOT }]
secrets: { variables: { ROBOT: { parameter: robot } } }
`,
  )
  const verify = () =>
    run('verify', `${host}/app:1.0`, '--key', at('key.pem'), '--insecure-ignore-tlog')
  expect((await verify()).err).toContain(
    'skipped a registry login in the config: variable ROBOT cannot be read',
  )
  aws.values.set('robot', 'robot')
  expect(await verify()).toMatchObject({ code: 0 })
})

test("scan uses the user's logins only if a stored one cannot be read", async () => {
  const { config } = (await createStoredProject()).deployment
  const options = { config, fetch, env: { ...aws.env, DOCKER_CONFIG: folder }, offline: false }
  aws.values = new Map(Object.entries(STORED))
  expect((await createProjectClients(options, true)).notes).toEqual([
    expect.stringMatching(/^variable OTHER cannot be read .*using your Docker credentials/),
  ])
  aws.values.set('/other/password', 's3cr3t')
  expect((await createProjectClients(options, true)).notes).toEqual([])
})
