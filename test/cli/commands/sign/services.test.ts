import { describe, expect, test } from 'vitest'
import { createSignatureClaim } from '#cli/commands/sign/claim.ts'
import { confirmPublishing, serviceUrl } from '#cli/commands/sign/sigstore/instance.ts'
import { selectServices } from '#cli/commands/sign/sigstore/signing-config.ts'
import { recorder } from '#test/cli/harness.ts'
import { signingConfigOf } from '#test/fakes/signing-services.ts'

// These name hosts outside this machine, so they ask the functions that decide, which call nobody.

describe('a signing config', () => {
  const log = (
    url: string,
    majorApiVersion: number,
    start: number,
    operator = 'a',
    end = 2999,
  ) => ({
    url,
    majorApiVersion,
    operator,
    validFor: { start: `${start}-01-01T00:00:00Z`, end: `${end}-01-01T00:00:00Z` },
  })
  const rekorTlogUrls = [
    log('first', 1, 2025),
    log('older', 2, 2021),
    log('newer', 2, 2023),
    log('of-b', 2, 2022, 'b'),
    log('ended', 2, 2024, 'c', 2025),
    log('coming', 2, 2998, 'd'),
    log('unknown', 3, 2024, 'e'),
  ]
  const logsOf = (rekorTlogConfig: object, versions = [2, 1]) => {
    const text = JSON.stringify({ ...signingConfigOf({}), rekorTlogUrls, rekorTlogConfig })
    return selectServices({ file: 'config', text }, versions).logs.map(({ url }) => url)
  }

  test.each([
    [{ selector: 'ANY' }, [2, 1], ['newer']],
    [{ selector: 'ALL' }, [2, 1], ['newer', 'of-b']],
    [{ selector: 'EXACT', count: 2 }, [2, 1], ['newer', 'of-b']],
    [{ selector: 'ANY' }, [1], ['first']],
  ])('with %j and the versions %j chooses %j', (selector, versions, chosen) => {
    expect(logsOf(selector, versions)).toEqual(chosen)
  })

  test.each([
    [{ selector: 'EXACT', count: 3 }, [2, 1], 'has 2 logs of API version 2 or 1 today, expected 3'],
    [{ selector: 'ALL' }, [4], 'has 0 logs'],
    [{}, [2, 1], 'does not say how many'],
  ])('with %j and the versions %j is refused', (selector, versions, message) => {
    expect(() => logsOf(selector, versions)).toThrow(message)
  })
})

test('a token goes to another machine only over TLS, while a log may lack it', () => {
  expect(() => serviceUrl('http://fulcio.example.com', 'Fulcio', 'secret')).toThrow('https://')
  expect(serviceUrl('http://rekor.example.com/', 'Rekor')).toBe('http://rekor.example.com')
})

test.each([
  ['https://rekor.sigstore.dev', 'y', true],
  ['https://rekor.sigstore.dev', '', false],
  ['https://REKOR.sigstore.dev.:443', 'no', false],
  ['https://log2025-alpha3.rekor.sigstage.dev', 'yesterday', false],
  ['https://rekor.notsigstore.dev', 'no', true],
])('publishing in %s after the answer %j: %s', async (url, answer, agrees) => {
  const { io } = recorder({ ask: async () => answer })
  const options = { layout: 'bundle', output: 'text' } as const
  const services = { logs: [{ url, version: 1 }], timestampAuthorities: [] }
  expect(await confirmPublishing(io, services, createSignatureClaim(options), options)).toBe(agrees)
})
