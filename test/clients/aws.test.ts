import { S3 } from '@aws-sdk/client-s3'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { checkEventBuses } from '#cli/commands/deploy/event-buses.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { createRegistryCredentials } from '#functions/adapters/registry-credentials/credentials.ts'
import { createEventBridgeSink } from '#functions/events/eventbridge.ts'
import { fetchBundle } from '#functions/policy-bundle/source/fetch.ts'
import { utf8 } from '#shared/bytes.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { recorder } from '#test/cli/harness.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { AWS_ENV, Workspace } from '#test/cluster/parts/workspace.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { serveMoto } from './parts/moto.ts'

const never = () => new AbortController().signal

describe.skipIf(isMissing('moto_server'))('ECR, EventBridge and S3 on moto', () => {
  let workspace: Workspace
  let url: string
  beforeAll(async () => {
    workspace = new Workspace()
    url = await serveMoto(workspace)
  })
  afterAll(() => workspace.close())

  const platformOnMoto = (): Platform => ({
    env: { ...AWS_ENV, AWS_ENDPOINT_URL: url },
    fetch: nodeFetch,
    hash: nodeHash,
    log() {},
    maxBodyBytes: 1,
  })

  test.each([
    '123456789012.dkr.ecr.eu-central-1.amazonaws.com',
    '123456789012.dkr-ecr-fips.us-gov-west-1.on.aws',
    '123456789012.dkr.ecr.eusc-de-east-1.amazonaws.eu',
  ])('ECR gives a login for %s', async (host) => {
    const { credentials } = createRegistryCredentials(
      { credentials: [{ kind: 'amazon' }], plainHttp: [] },
      platformOnMoto(),
    )
    expect(await credentials(host, 'app', never())).toEqual({
      kind: 'basic',
      username: 'AWS',
      password: expect.stringContaining('auth-token'),
    })
  })

  test('EventBridge takes an event, and a bus that does not exist is not tried again', async () => {
    const options = { platform: platformOnMoto(), region: 'eu-central-1' }
    const put = (bus: string) =>
      createEventBridgeSink({ kind: 'eventbridge', bus, source: 'countersign' }, 10, options).send(
        [eventWith()],
        never(),
      )
    await expect(put('default')).resolves.toBeUndefined()
    await expect(put('nobody')).rejects.toMatchObject({ isTransient: false })
  })

  test('deploy warns only of the event bus that does not exist', async () => {
    const sinks = ['default', 'nobody'].map((bus) => ({ kind: 'eventbridge', bus }))
    const { io, ran } = recorder({ env: { ...AWS_ENV, AWS_ENDPOINT_URL: url } })
    const functionArn = 'arn:aws:lambda:eu-central-1:123456789012:function:validate'
    const config = parseConfig({ ...minimal, events: { sinks } })
    await checkEventBuses({ io, config }, { functionArn })
    expect(ran.err).toMatch(/^warning: event bus \S+\/nobody does not exist.*\n$/)
  })

  test('S3 gives a policy bundle, says when it is unchanged, and says when it is gone', async () => {
    const region = 'us-east-1'
    const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
    const s3 = new S3({ region, endpoint: url, forcePathStyle: true, credentials })
    onTestFinished(() => s3.destroy())
    const object = { Bucket: 'policies', Key: 'bundles/prod(1).json' }
    await s3.createBucket({ Bucket: object.Bucket })
    const { ETag: etag } = await s3.putObject({ ...object, Body: 'content' })
    const source = { kind: 's3', bucket: object.Bucket, key: object.Key, region } as const
    const config = configWith({ url: 'https://x.example/' }, newKey())
    const context = { config, platform: platformOnMoto(), signal: never() }
    const read = (known?: string) => fetchBundle({ source }, known, context)
    expect(await read()).toEqual({ status: 'found', file: utf8('content'), etag })
    expect(await read(etag)).toEqual({ status: 'unchanged' })
    await s3.deleteObject(object)
    await expect(read(etag)).rejects.toThrow('answered 404')
  })
})
