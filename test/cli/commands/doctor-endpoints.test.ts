import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { doctorAt, only } from './doctor-endpoints-setup.ts'
import { doctor, folder, useDoctorProject } from './doctor-setup.ts'

useDoctorProject()

describe('doctor', () => {
  describe('an endpoint with a host for each function', () => {
    test('an untrusted host gets no token, and the other is still checked', async () => {
      const stranger = await createDevCertificates({ hosts: ['localhost'] })
      let isAsked = false
      const answer = () => {
        isAsked = true
        return undefined
      }
      const ran = await doctorAt({
        mutate: { certificates: stranger, answer },
        validate: only('validate'),
      })
      expect(ran.code).toBe(1)
      expect(isAsked).toBe(false)
      expect(ran.of('tls mutate')?.status).toBe('fail')
      for (const check of ['health mutate', 'auth mutate', 'mutate']) {
        expect(ran.of(check)).toEqual({
          check,
          status: 'skip',
          found:
            'skipped because tls mutate failed: the token is sent only to a host with a trusted certificate',
        })
      }
      for (const check of ['auth validate', 'validate', 'policies', 'latency', 'body']) {
        expect([check, ran.of(check)?.status]).toEqual([check, 'ok'])
      }
    })

    test('an endpoint that accepts any token gets no further checks', async () => {
      const ran = await doctorAt({
        mutate: only('mutate'),
        validate: { answer: (where) => (where.includes('/v1/') ? 200 : undefined) },
      })
      expect(ran.code).toBe(1)
      expect([ran.of('auth validate')?.status, ran.of('mutate')?.status]).toEqual(['fail', 'ok'])
      for (const check of ['validate', 'policies', 'latency', 'clock', 'body']) {
        expect(ran.of(check)?.found).toBe('skipped because auth validate failed')
      }
    })
  })

  test.each([
    {
      name: 'an unknown cluster',
      args: ['--cluster', 'none'],
      says: /has no cluster none; it has prod/,
    },
    { name: 'no number of calls', args: ['--calls', 'x'], says: /--calls: expected a number/ },
    {
      name: 'half of a client certificate',
      args: ['--client-cert', 'x'],
      says: /must be used together/,
    },
    {
      name: 'a caBundle that is invalid',
      args: ['--ca-bundle', 'TOKEN'],
      says: /is not a valid caBundle/,
    },
    {
      name: 'a client certificate that is invalid',
      args: ['--client-cert', 'TOKEN', '--client-key', 'TOKEN'],
      says: /^countersign doctor: --client-cert and --client-key must be a PEM certificate and its private key$/m,
    },
    {
      name: 'a bearer token of two lines',
      args: ['--bearer-file', 'package.json'],
      says: /^countersign doctor: package\.json: a bearer token must not contain spaces, line breaks or non-ASCII characters$/m,
    },
  ])('$name is bad input', async ({ args, says }) => {
    const given = args.map((arg) => (arg === 'TOKEN' ? path.join(folder, 'token') : arg))
    const { code, err } = await doctor('https://localhost:1', ...given)
    expect(code).toBe(2)
    expect(err).toMatch(says)
  })
})
