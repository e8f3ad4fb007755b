import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { SSM } from '@aws-sdk/client-ssm'
import { expect, onTestFinished, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { readVariable, withSecrets } from '#functions/adapters/variables.ts'
import { createApp } from '#functions/app.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { AWS_ENV, Workspace } from '#test/cluster/parts/workspace.ts'
import { ask } from '#test/fakes/ask.ts'
import {
  createStoredProject,
  type Send,
  STORED,
  sealingSecret,
} from '#test/functions/adapters/secrets/setup.ts'
import { serveMoto } from './parts/moto.ts'

const REFRESH_MS = 300_000

test.skipIf(isMissing('moto_server'))('secrets on moto are rotated without a denial', async () => {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const endpoint = await serveMoto(workspace)
  const region = 'eu-central-1'
  const options = {
    region,
    endpoint,
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  }
  const [manager, ssm] = [new SecretsManager(options), new SSM(options)]
  for (const client of [manager, ssm]) onTestFinished(() => client.destroy())
  const putParameter = (Name: string, Value: string) =>
    ssm.putParameter({ Name, Value, Type: 'SecureString', Overwrite: true })
  const { ARN = '' } = await manager.createSecret({ Name: 'seal', SecretString: STORED.seal })
  await putParameter('/registry/user', 'robot')

  const { deployment, login, admit } = await createStoredProject()
  let now = Date.now()
  const platform = {
    env: { ...AWS_ENV, AWS_REGION: region, AWS_ENDPOINT_URL: endpoint },
    fetch: nodeFetch,
    hash: nodeHash,
    log() {},
    now: () => now,
    maxBodyBytes: 1e6,
  }
  const start = () => createApp(deployment, platform, ALL_PHASES)
  const apps = { mutate: start(), validate: start() }
  const headers = { 'content-type': 'application/json' }
  const send: Send = async (phase, path, body) =>
    (await ask(apps[phase], `https://shop.test${path}`, { method: 'POST', headers, body })).text()

  expect(await admit(send)).toMatch(/variable PASSWORD .*400 ParameterNotFound/)
  for (const password of ['s3cr3t-1', 's3cr3t-2']) {
    login.password = password
    await putParameter('/registry/password', password)
    now += REFRESH_MS / 10
    expect(await admit(send)).toBe('admitted')
  }

  // The manual's steps. After each, a new instance of one phase meets an old one of the other.
  for (const [first, second, phase] of [
    ['a', 'n', 'validate'],
    ['n', 'a', 'mutate'],
    ['n', 'n', 'validate'],
  ] as const) {
    const SecretString = JSON.stringify({
      first: sealingSecret(first),
      second: sealingSecret(second),
    })
    await manager.putSecretValue({ SecretId: 'seal', SecretString })
    apps[phase] = start()
    expect(await admit(send)).toBe('admitted')
    now += 2 * REFRESH_MS
    expect(await admit(send)).toBe('admitted')
  }

  const variables = [
    { name: 'V', service: 'secretsmanager', id: ARN, region, key: 'first' },
  ] as const
  const secrets = { variables, refreshSeconds: 10, maxAgeSeconds: 10 }
  const read = () =>
    readVariable(
      withSecrets({ ...deployment.config, secrets }, platform),
      'V',
      new AbortController().signal,
    )
  expect(await read()).toBe(sealingSecret('n'))
  await manager.deleteSecret({ SecretId: 'seal' })
  await expect(read()).rejects.toMatchObject({ code: 'SECRET_UNAVAILABLE', failure: 'invalid' })
})
