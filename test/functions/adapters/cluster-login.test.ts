import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { connectLogin } from '#functions/adapters/cluster-login/connect.ts'
import { openLogin } from '#functions/adapters/cluster-login/open.ts'
import type { ClusterApi } from '#shared/deployment/config.ts'
import type { FetchPort } from '#shared/ports.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'

useHeldTimers()

const server = 'https://rancher.test/k8s/clusters/c-1'
const MINUTE_MS = 60_000

/** A login, an API server that asks `accepts`, and an STS that answers with `sts`. */
function start(login: Omit<ClusterApi, 'server'>) {
  const world = {
    now: Date.UTC(2027, 0, 1),
    accepts: async (_token: string) => true,
    sts: 200,
    assumed: [] as Record<string, string>[],
    sent: [] as string[],
  }
  const fetch: FetchPort = async (url, { headers, body }) => {
    if (url === 'https://sts.eu-west-1.amazonaws.com/') {
      world.assumed.push(Object.fromEntries(new URLSearchParams(String(body))))
      const xml = `<AccessKeyId>ASIAROLE</AccessKeyId><SecretAccessKey>s3cr3t/+</SecretAccessKey><SessionToken>a+b==</SessionToken>`
      return new Response(world.sts === 200 ? xml : '<Code>AccessDenied</Code>', {
        status: world.sts,
      })
    }
    expect(url).toBe(`${server}/api`)
    const token = headers?.authorization?.replace('Bearer ', '') ?? ''
    world.sent.push(token)
    return Response.json({ kind: 'Status' }, { status: (await world.accepts(token)) ? 200 : 401 })
  }
  const env = { AWS_ACCESS_KEY_ID: 'AKIAOWN', AWS_SECRET_ACCESS_KEY: 's3cr3t', BROKEN: 's3cr3t\n2' }
  const platform = { ...serverPlatform(env, () => undefined), fetch, now: () => world.now }
  const opened = openLogin({ server, ...login }, platform)
  const ask = () =>
    connectLogin(opened, new AbortController().signal)
      .then((client) => client.send({ path: '/api' }))
      .then(
        () => 'ok',
        ({ code, message }) => `${code}: ${message}`,
      )
  return { world, ask }
}

test('a token that is no valid header is neither sent nor quoted', async () => {
  const { world, ask } = start({ tokenEnv: 'BROKEN' })
  expect(await ask()).toBe('CONFIG_INVALID: the token of the cluster contains invalid characters')
  expect(world.sent).toEqual([])
})

describe('a token file', () => {
  async function startWithFile() {
    const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    onTestFinished(() => rm(folder, { recursive: true }))
    const tokenFile = path.join(folder, 'token')
    return { ...start({ tokenFile }), write: (text: string) => writeFile(tokenFile, text) }
  }

  test('is followed, and its last token serves while it is being rewritten', async () => {
    const { world, ask, write } = await startWithFile()
    for (const text of ['one\n', '', 'two']) await write(text).then(ask)
    expect(world.sent).toEqual(['one', 'one', 'two'])
  })

  test.each([
    ['another token is sent at once', 'new', ['old', 'new'], /^ok$/],
    ['the same token is not sent again', 'old', ['old'], /^CLUSTER_REFUSED: .*\(401\)$/],
  ])('is read again after a refusal: %s', async (_, rewritten, sent, result) => {
    const { world, ask, write } = await startWithFile()
    await write('old')
    world.accepts = (token) => write(rewritten).then(() => token === 'new')
    expect([await ask(), world.sent]).toEqual([expect.stringMatching(result), sent])
  })

  test.each([
    ['is missing', undefined, /cannot be read \(ENOENT\)$/],
    ['holds a key', '-----BEGIN PRIVATE KEY-----\ns3cr3t', /tokenFile names holds no token$/],
  ])('that %s sends nothing', async (_, text, error) => {
    const { world, ask, write } = await startWithFile()
    if (text !== undefined) await write(text)
    expect([await ask(), world.sent]).toEqual([expect.stringMatching(error), []])
  })
})

describe('a login to EKS', () => {
  const eks = { cluster: 'prod', region: 'eu-west-1' }
  const roleArn = 'arn:aws:iam::111122223333:role/api'
  const decode = (token = '') =>
    new URL(Buffer.from(token.slice('k8s-aws-v1.'.length), 'base64url').toString()).searchParams

  test.each([
    ["the function's own role", eks, 'AKIAOWN', []],
    ['an assumed role', { ...eks, roleArn }, 'ASIAROLE', [{ RoleArn: roleArn }]],
  ])('is signed by %s', async (_, login, key, assumed) => {
    const { world, ask } = start({ eks: login })
    expect([await ask(), await ask()]).toEqual(['ok', 'ok'])
    expect(decode(world.sent[1]).get('X-Amz-Credential')).toMatch(`${key}/`)
    expect(world.assumed).toMatchObject(assumed)
  })

  test('never sends a token of five minutes, and asks STS once for each', async () => {
    const { world, ask } = start({ eks: { ...eks, roleArn } })
    for (let minute = 0; minute < 20; minute++, world.now += MINUTE_MS) {
      await ask()
      const signedMinute = Number(decode(world.sent.at(-1)).get('X-Amz-Date')?.slice(11, 13))
      expect(minute - signedMinute).toBeLessThan(5)
    }
    expect(world.assumed).toHaveLength(5)
  })

  test('keeps its token while STS is down, but not past its end', async () => {
    const { world, ask } = start({ eks: { ...eks, roleArn } })
    await ask()
    world.sts = 503
    world.now += 13 * MINUTE_MS
    expect(await ask()).toBe('ok')
    world.now += 2 * MINUTE_MS
    expect(await ask()).toMatch(/^CLUSTER_UNAVAILABLE: .*answered 503/)
    world.sts = 200
    expect(await ask()).toBe('ok')
  })

  test('replaces a refused token, but not at every refusal', async () => {
    const { world, ask } = start({ eks: { ...eks, roleArn } })
    world.accepts = async (token) => token !== world.sent[0]
    expect([await ask(), world.assumed.length]).toEqual([expect.stringMatching('401'), 1])
    world.now += MINUTE_MS
    expect([await ask(), world.assumed.length]).toEqual(['ok', 2])
  })

  test("does not fall back on the function's role if the other is refused", async () => {
    const { world, ask } = start({ eks: { ...eks, roleArn } })
    world.sts = 403
    await ask()
    expect(await ask()).toMatch(/^CONFIG_INVALID: STS AssumeRole .* AccessDenied; the trust policy/)
    expect([world.sent, world.assumed.length]).toEqual([[], 1])
  })
})
