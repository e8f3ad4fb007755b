import { createPrivateKey } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { describe, expect, test } from 'vitest'
import { total } from '#test/fakes/served.ts'
import { forbids, newKey, SEAL } from '#test/functions/policy-bundle/setup.ts'
import { SERVE_SAYS } from '#test/sentences/deploy.ts'
import { countersign } from '../harness.ts'
import { KEY } from './bundle-project.ts'
import {
  at,
  CLIENT,
  EARLY,
  line,
  MTLS,
  mount,
  neighbour,
  OTHER,
  project,
  SOON,
  STRANGER,
  start,
  TLS,
  useServedProject,
  withTls,
} from './serve-setup.ts'

useServedProject()

test.each([
  ["'letters123'", ['GHCR_TOKEN']],
  ['"letters123"', ['GHCR_TOKEN']],
  ["letters123'", []],
])('serve warns of the login %s only if it has kept its quotes', async (GHCR_TOKEN, paths) => {
  const credentials = [{ provider: 'github', hosts: ['ghcr.io'], tokenEnv: 'GHCR_TOKEN' }]
  await project({ members: { registries: { credentials } } })
  const { logged, ran } = await start(withTls(), { GHCR_TOKEN })
  const notes = logged('note').filter(({ message }) => String(message).includes('quote'))
  expect(notes.map((each) => each.path)).toEqual(paths)
  expect(ran.out).not.toContain('letters123')
})

describe('serve', () => {
  test('keeps its TLS files until the new ones are good, and then takes the client CA too', async () => {
    await project({ members: MTLS })
    const server = await start([...withTls(), '--client-ca', at('tls/ca')])
    const statuses = (ca: string) =>
      Promise.all(
        [CLIENT, STRANGER, {}].map(
          async (who) => (await server.ask('web:1', { ...who, ca })).status,
        ),
      )
    mount({ crt: OTHER.cert, ca: STRANGER.ca })
    await expect.poll(() => server.logged('tls'), SOON).toMatchObject([{ outcome: 'refused' }])
    expect(await statuses(TLS.ca)).toEqual([200, 404, 404])
    await writeFile(at('tls/key'), OTHER.key)
    await expect.poll(() => server.logged('tls').at(-1)?.outcome, SOON).toBe('swapped')
    expect(await statuses(OTHER.ca)).toEqual([404, 200, 404])
    expect(total(await server.metrics(), 'tls_reloads_total')).toBe(2)
  })

  test.each([
    { name: 'a signed bundle', signer: KEY, ready: 200, says: 'no old', sequence: 7 },
    {
      name: 'a bundle of another key',
      signer: newKey(),
      ready: 503,
      says: 'not available',
      sequence: 0,
    },
  ])(
    'fetches $name unasked, and /readyz answers $ready',
    async ({ signer, ready, says, sequence }) => {
      const host = await neighbour(async (_, response) =>
        response.end(await readFile(at('b.json'))),
      )
      const bundle = { url: `http://${host}/b.json`, onUnavailable: 'deny' }
      await project({ bundle, policies: [forbids('old')] })
      await writeFile(at('policies.pub'), signer.pem)
      await writeFile(
        at('policies.key'),
        signer.privateKey.export({ type: 'pkcs8', format: 'pem' }),
      )
      const signing = ['--key', at('policies.key'), '--out', at('b.json'), '--sequence', '7']
      expect(
        await countersign(['bundle', '--config', at('countersign.yaml'), ...signing]),
      ).toMatchObject({ code: 0 })
      await project({ bundle })
      const server = await start()
      expect((await server.get('/readyz')).status).toBe(ready)
      expect((await server.get('/livez')).status).toBe(200)
      expect((await server.ask('web:old')).text).toContain(says)
      expect(await server.metrics()).toContain(`policy_bundle_sequence ${sequence}\n`)
    },
  )

  test.each([
    { name: 'delivers the events that wait for a sink to recover', last: 200, dropped: 0 },
    { name: 'counts the events that a sink still refuses', last: 503, dropped: 2 },
  ])('at its end $name', async ({ last, dropped }) => {
    const posts: string[] = []
    const host = await neighbour(async (request, response) => {
      posts.push(Buffer.concat(await request.toArray()).toString())
      response.writeHead(posts.length === 1 ? 503 : last).end()
    })
    await project({ members: { events: { sinks: [{ kind: 'http', url: `http://${host}/` }] } } })
    const server = await start()
    await server.ask('web:1')
    await expect.poll(() => server.logged('sink'), SOON).toHaveLength(1)
    await server.ask('web:latest')
    expect(await server.end()).toBe(0)
    expect(posts.map((text) => text.trim().split('\n').length)).toEqual([1, 2])
    expect(server.logged('sink').reduce((sum, each) => sum + Number(each.dropped), 0)).toBe(dropped)
  })

  test('does not wait for a caller that never begins its handshake', async () => {
    const server = await start()
    const socket = connect(server.port, '127.0.0.1').on('error', () => undefined)
    await once(socket, 'connect')
    await server.get('/livez')
    expect(await server.end()).toBe(0)
  })
})

describe('serve does not start with', () => {
  const passphrase = {
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-128-cbc',
    passphrase: 'x',
  } as const
  test.each<[string, object, string]>([
    ['the key as its certificate', { crt: TLS.key }, 'crt: holds no PEM certificate'],
    ['half a chain', { crt: TLS.cert + TLS.ca.slice(0, 200) }, 'certificate 2 is truncated'],
    [
      'a chain upside down',
      { crt: TLS.ca + TLS.cert },
      'put the server certificate before its intermediates',
    ],
    ['half a key', { key: TLS.key.slice(0, 90) }, 'key: contains no complete PEM private key'],
    ['a locked key', { key: createPrivateKey(TLS.key).export(passphrase) }, 'has a passphrase'],
    ['one of the future', { crt: EARLY.cert, key: EARLY.key }, 'crt: not valid before 20'],
    ['one without names', { crt: CLIENT.cert, key: CLIENT.key }, 'has no subjectAltName'],
  ])('%s', async (_, files, says) => {
    mount(files)
    const ran = await countersign(line(...withTls(), '--client-ca', at('tls/ca')), {
      env: { SEAL },
    })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(says) })
  })

  test.each(['--port', '--metrics-port'])('%s in use', async (flag) => {
    const [, port = ''] = (await neighbour(() => undefined)).split(':')
    const args = line(...withTls(), '--metrics-port', '0', flag, port)
    const ran = await countersign(args, { env: { SEAL } })
    expect(ran).toMatchObject({
      code: 2,
      err: `countersign serve: port ${port} is in use; choose another with ${flag}\n`,
    })
    expect(ran.err).toMatch(SERVE_SAYS.portInUse(port, flag))
  })
})
