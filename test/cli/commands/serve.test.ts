import { describe, expect, test } from 'vitest'
import { total } from '#test/fakes/served.ts'
import { SEAL, TOKEN } from '#test/functions/policy-bundle/setup.ts'
import { SERVE_SAYS } from '#test/sentences/deploy.ts'
import { countersign } from '../harness.ts'
import type { Written } from './bundle-project.ts'
import {
  at,
  CLIENT,
  EXPIRED,
  line,
  MTLS,
  mount,
  OTHER,
  project,
  start,
  useServedProject,
  withTls,
} from './serve-setup.ts'

useServedProject()

describe('serve does not start with', () => {
  test.each<[string, object, string]>([
    ['an empty certificate', { crt: '' }, 'crt: holds no PEM certificate'],
    ['the key of another', { key: OTHER.key }, 'key: does not match the first certificate'],
    ['an expired certificate', { crt: EXPIRED.cert, key: EXPIRED.key }, 'crt: expired on 20'],
    ['half a client CA', { ca: CLIENT.ca.slice(0, 200) }, 'ca: certificate 1 is truncated'],
  ])('%s', async (_, files, says) => {
    mount(files)
    const ran = await countersign(line(...withTls(), '--client-ca', at('tls/ca')), {
      env: { SEAL },
    })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(says) })
  })

  test.each([
    ['', 'give --tls-cert and --tls-key, or --behind-proxy'],
    ['--tls-cert a', 'give --tls-cert and --tls-key'],
    ['--tls-cert /nowhere --tls-key b', '--tls-cert /nowhere: no such file or folder'],
    ['--behind-proxy --client-ca a', '--behind-proxy cannot be used with'],
    ['--behind-proxy --workers 0', '--workers 0: expected a number from 1 to 256'],
    ['--behind-proxy --shutdown-delay 5s', '--shutdown-delay 5s: expected a number from 0 to 600'],
    ['--behind-proxy --metrics-host ::1', '--metrics-host needs --metrics-port'],
    ['--behind-proxy --listen ', '--listen: expected an address'],
  ])('the options "%s"', async (options, says) => {
    const ran = await countersign(line(...(options ? options.split(' ') : [])), { env: { SEAL } })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringContaining(says) })
  })

  const login = { host: 'registry.example.com', usernameEnv: 'USER', passwordEnv: 'PASSWORD' }
  test.each<[string, Written, Record<string, string>, RegExp]>([
    ['no sealing secret', {}, {}, /SEAL {2}is not set; .*openssl rand/],
    ['a short one', {}, { SEAL: 'c2hvcnQ=' }, /SEAL {2}.*32.*; generate/],
    ['one that is no base64', {}, { SEAL: 'not base64!' }, /SEAL {2}is not base64/],
    [
      'half a login',
      { members: { registries: { credentials: [login] } } },
      { SEAL, USER: 'u' },
      /PASSWORD {2}is not set/,
    ],
    ['mtls and no client CA', { members: MTLS }, { SEAL }, /clusters\[0\]\.mtls .*--client-ca/],
    [
      'a bundle in R2',
      { bundle: { url: undefined, r2: { binding: 'B', key: 'k' } } },
      { SEAL },
      /only a Worker/,
    ],
  ])('%s', async (_, written, env, says) => {
    await project(written)
    const ran = await countersign(line(...withTls()), { env })
    expect(ran).toEqual({ code: 2, out: '', err: expect.stringMatching(says) })
    expect(ran.err).toContain(SERVE_SAYS.notStarted)
    expect(ran.err).not.toContain(env.SEAL ?? SEAL)
  })
})

describe('serve', () => {
  test.each(['TLS', 'plain HTTP'])('decides, logs and counts over %s', async (kind) => {
    const server = await start(kind === 'TLS' ? withTls() : ['--behind-proxy'])
    expect((await server.ask('example.com/web:1')).text).toContain('"allowed":true')
    expect((await server.ask('example.com/web:latest')).text).toContain('no latest')
    for (const where of [`made-up/${TOKEN}`, 'prod/made-up']) {
      expect((await server.ask('web', {}, `${where}/ivpol/validate`)).status).toBe(404)
    }
    await server.ask('web:1', {}, `prod/${TOKEN}/ivpol/validate/made-up`)
    expect((await server.get('/metrics')).status).toBe(404)
    const metrics = await server.metrics()
    const of = '{cluster="prod",phase="validate"'
    expect(total(metrics, `reviews_total${of},verdict="allow"`)).toBe(2)
    expect(total(metrics, `policy_results_total${of},policy="tags",status="fail"}`)).toBe(1)
    expect(total(metrics, `review_duration_seconds_bucket{le="+Inf",${of.slice(1)}}`)).toBe(3)
    expect(total(metrics, `stale_webhooks_total${of}}`)).toBe(1)
    expect(total(metrics, 'refused_total')).toBe(2)
    expect(metrics).not.toContain('made-up')
    expect(await server.end()).toBe(0)
    expect(server.logged('decision').map((each) => each.verdict)).toEqual([
      'allow',
      'deny',
      'allow',
    ])
    expect(metrics + server.ran.out).not.toContain(TOKEN)
  })
})
