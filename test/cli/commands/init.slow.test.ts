import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { run } from '#cli/program.ts'
import { countersign, recorder } from '../harness.ts'
import { folder, init, useInitFolder } from './init-setup.ts'

useInitFolder()

describe('init', () => {
  test.each([
    [
      '24.1.0',
      /^countersign init: warning: .* not tested on Node 24\.1\.0, .* Node 26 or newer\n$/,
    ],
    ['26.0.0', /^$/],
    ['28.1.0', /^$/],
  ])('recommends another Node only if %s is too old', async (nodeVersion, said) => {
    const { code, err } = await countersign(['init', folder], { nodeVersion })
    expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(said) })
  })

  test('makes what dev serves at once, and no check of doctor fails', async () => {
    await init('--local-key')
    const config = path.join(folder, 'countersign.yaml')
    const state = path.join(folder, 'state')
    const stop = new AbortController()
    let output = ''
    let started = () => {}
    const isUp = new Promise<void>((resolve) => {
      started = resolve
    })
    const print = (text: string) => {
      output += text
      if (/Stop with Ctrl-C/.test(output)) started()
    }
    const { io } = recorder({ out: print, err: print, signal: stop.signal })
    const ended = run(
      ['dev', '--config', config, '--listen=127.0.0.1', '--port=0', '--state', state],
      io,
    )
    await isUp
    const [, endpoint = '', token = ''] =
      /(https:\/\/localhost:\d+)\/v1\/my-cluster\/([0-9a-f]{40})\//.exec(output) ?? []
    const ca = path.join(state, 'ca.pem')
    const ran = await countersign(
      ['doctor', '--config', config, '--cluster', 'my-cluster', '--endpoint', endpoint].concat([
        '--ca-bundle',
        ca,
        '--calls',
        '1',
        '--output',
        'json',
      ]),
      { env: { COUNTERSIGN_TOKEN: token } },
    )
    stop.abort()
    await ended
    expect(ran.code).toBe(0)
    const { checks } = JSON.parse(ran.out) as { checks: { check: string; status: string }[] }
    expect(checks.filter(({ status }) => status !== 'ok').map(({ check }) => check)).toEqual([
      'dns',
      // The config does not list the extra token of dev.
      'auth',
      'image',
      'egress',
    ])
    expect(ran.code).toBe(0)
  })

  test.runIf(process.platform === 'linux').each([
    ['init', '/proc/nowhere'],
    ['build', '--config', 'CONFIG', '--out', '/proc/nowhere'],
    ['dev', '--config', 'CONFIG', '--state', '/proc/nowhere'],
    [
      'webhooks',
      '--config',
      'CONFIG',
      '--cluster',
      'my-cluster',
      '--token-placeholder',
      '--out',
      '/proc/nowhere',
    ],
  ])('%s in a place where no folder can be made ends, and says so', async (...args) => {
    await init()
    const config = path.join(folder, 'countersign.yaml')
    const given = args.map((arg) => (arg === 'CONFIG' ? config : arg))
    const { code, err } = await countersign(given)
    expect([code, err]).toEqual([2, expect.stringMatching(/no such file or folder$/m)])
  })
})
