import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { registryLogins } from '#functions/adapters/registry-credentials/logins.ts'
import { eventBridgeSink } from '#functions/events/eventbridge.ts'
import type { FetchPort } from '#shared/ports.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { AWS_ENV, Workspace } from '#test/cluster/parts/workspace.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { serveMoto } from './parts/moto.ts'

const never = () => new AbortController().signal

describe.skipIf(isMissing('moto_server'))('requests that we sign ourselves, on moto', () => {
  let workspace: Workspace
  let url: string
  beforeAll(async () => {
    workspace = new Workspace()
    url = await serveMoto(workspace)
  })
  afterAll(() => workspace.close())

  /** moto takes service and region from the signature. */
  const toMoto: FetchPort = (_, init) => fetch(url, init)

  test.each([
    '123456789012.dkr.ecr.eu-central-1.amazonaws.com',
    '123456789012.dkr-ecr-fips.us-gov-west-1.on.aws',
    '123456789012.dkr.ecr.eusc-de-east-1.amazonaws.eu',
  ])('ECR gives a login for %s', async (host) => {
    const { credentials } = registryLogins(
      { credentials: [{ kind: 'amazon' }], plainHttp: [] },
      { env: AWS_ENV, fetch: toMoto, hash: nodeHash, log() {}, maxBodyBytes: 1 },
    )
    expect(await credentials(host, 'app', never())).toEqual({
      kind: 'basic',
      username: 'AWS',
      password: expect.stringContaining('auth-token'),
    })
  })

  test('EventBridge takes an event, and a bus that does not exist is not tried again', async () => {
    const keys = async () => ({ accessKeyId: 'test', secretAccessKey: 'test' })
    const options = { fetch: toMoto, hash: nodeHash, now: Date.now, keys, region: 'eu-central-1' }
    const put = (bus: string) =>
      eventBridgeSink({ kind: 'eventbridge', bus, source: 'countersign' }, 10, options).send(
        [eventWith()],
        never(),
      )
    await expect(put('default')).resolves.toBeUndefined()
    await expect(put('nobody')).rejects.toMatchObject({ isTransient: false })
  })
})
