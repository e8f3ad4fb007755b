import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { doctorAt, only } from './doctor-endpoints-setup.ts'
import { CONFIG, deploy, doctor, folder, POLICY, useDoctorProject } from './doctor-setup.ts'

useDoctorProject()

describe('doctor', () => {
  describe('an endpoint with a host for each function', () => {
    test('functions with policies of their own time are seen', async () => {
      const mutate = await deploy(only('mutate'))
      await writeFile(path.join(folder, 'policies/names.yaml'), POLICY.replace('"taken"', '"free"'))
      const validate = await deploy(only('validate'))
      const each = `endpoint: { mutate: '${mutate}', validate: '${validate}' }`
      await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, each))
      const { code, of } = await doctor(undefined)
      expect([code, of('policies')?.status]).toEqual([1, 'ok'])
      expect(of('policies of mutate')).toMatchObject({
        status: 'fail',
        found: expect.stringMatching(
          /^the functions run policy set \w{12}, but your files have policy set \w{12}$/,
        ),
      })
    })

    test('is looked at host by host', async () => {
      const ran = await doctorAt({ mutate: only('mutate'), validate: only('validate') })
      expect(ran.checks.map(({ check, status }) => `${check} ${status}`)).toEqual([
        'url mutate ok',
        'dns mutate warn',
        'tls mutate ok',
        'http mutate ok',
        'url validate ok',
        'dns validate warn',
        'tls validate ok',
        'http validate ok',
        'health mutate ok',
        'auth mutate ok',
        'health validate ok',
        'auth validate ok',
        'mutate ok',
        'validate ok',
        'policies ok',
        'latency ok',
        'clock ok',
        'body ok',
        'image skip',
        'egress skip',
      ])
      expect(ran.code).toBe(0)
      expect(ran.of('url mutate')?.found).toBe(`${ran.mutate}/v1/prod/<token>/ivpol/…`)
      const hosts = [ran.mutate, ran.validate].map((url) => new URL(url).host).join(' and ')
      expect(ran.of('egress')?.found).toBe(
        `cannot test from here whether the control plane can reach ${hosts}`,
      )
    })
  })

  test('keeps what it found where the connection breaks', async () => {
    const endpoint = await deploy({ hangUp: (where) => where.includes('/ivpol/mutate') })
    const { code, checks, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(checks.map(({ check }) => check)).toEqual([
      ...['url', 'dns', 'tls', 'http', 'health', 'auth', 'calls', 'egress'],
    ])
    expect(of('calls')).toMatchObject({
      status: 'fail',
      found: 'the connection failed: ECONNRESET',
      fix: expect.stringMatching(/^check the log, timeouts and body size limit/),
    })
  })

  test('says what it cannot see: whether the control plane may call out, and what that means for managed ones', async () => {
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace(
        '    timeouts',
        '    cidrs: [203.0.113.0/24, 127.0.0.0/8, "::1/128"]\n    timeouts',
      ),
    )
    const { of } = await doctor('https://nowhere.invalid')
    expect(of('dns')?.fix).toMatch(/see also the egress check$/)
    expect(of('egress')).toEqual({
      check: 'egress',
      status: 'skip',
      found:
        'cannot test from here whether the control plane can reach nowhere.invalid from an address in cidrs',
      fix: expect.stringMatching(
        /^run `countersign status --cluster \S+`, which calls through the API server$/,
      ),
    })
    const none = await doctor('http://localhost')
    expect(none.of('egress')).toBeUndefined()
  })

  test('a port that there cannot be is reported as a URL that nobody can call', async () => {
    const { code, of } = await doctor('https://localhost:99999')
    expect(code).toBe(1)
    expect(of('url')).toMatchObject({ status: 'fail', fix: expect.stringMatching(/^set endpoint/) })
    expect(of('dns')).toMatchObject({ status: 'skip' })
  })
})
