import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { envelopeBundle, signStatement } from '#cli/emulators/publish/formats.ts'
import { utf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { BUNDLE_V03, readBundleContent } from '#shared/signature/layouts/bundle.ts'
import { SIGN_PREDICATE } from '#shared/signature/statement.ts'
import { bytesOf, ours } from './setup.ts'

describe('readBundle', () => {
  const digest = `sha256:${'a'.repeat(64)}`
  const manifest = () => Promise.resolve(utf8('{}'))

  async function outcomeOf(bytes: Uint8Array): Promise<unknown> {
    return readBundleContent(new Uint8Array(bytes), digest, manifest).then(
      () => 'read',
      (error) => error,
    )
  }

  test('fails with AdmissionError only, on any bytes and any JSON', async () => {
    const json = fc.jsonValue().map((value) => Buffer.from(JSON.stringify(value)))
    await fc.assert(
      fc.property(fc.oneof(fc.uint8Array({ maxLength: 200 }), json), async (bytes) => {
        expect(await outcomeOf(bytes)).toBeInstanceOf(AdmissionError)
      }),
    )
  })

  test('fails with AdmissionError only, on bundles with any part replaced by any JSON', async () => {
    const statementBytes = bytesOf(signStatement(digest))
    const good = {
      mediaType: BUNDLE_V03,
      dsseEnvelope: {
        payload: statementBytes.toString('base64'),
        payloadType: 'application/vnd.in-toto+json',
        signatures: [{ sig: 'AAAA' }],
      },
      messageSignature: {
        messageDigest: { algorithm: 'SHA2_256', digest: 'AAAA' },
        signature: 'AAAA',
      },
    }
    expect(await outcomeOf(bytesOf({ ...good, messageSignature: undefined }))).toBe('read')
    const part = (...names: string[]) =>
      fc.dictionary(fc.constantFrom(...names), fc.jsonValue(), { maxKeys: 2 })
    const changed = fc
      .tuple(
        part('mediaType', 'dsseEnvelope', 'messageSignature', '__proto__'),
        part('payload', 'payloadType', 'signatures'),
        part('messageDigest', 'signature'),
        fc.boolean(),
      )
      .map(([top, envelope, signature, withEnvelope]) => ({
        mediaType: BUNDLE_V03,
        ...(withEnvelope ? { dsseEnvelope: { ...good.dsseEnvelope, ...envelope } } : {}),
        ...(withEnvelope ? {} : { messageSignature: { ...good.messageSignature, ...signature } }),
        ...top,
      }))
    await fc.assert(
      fc.property(changed, async (bundle) => {
        const outcome = await outcomeOf(bytesOf(bundle))
        expect(outcome === 'read' || outcome instanceof AdmissionError).toBe(true)
      }),
    )
  })

  test('fails with AdmissionError only, on statements with any part replaced by any JSON', async () => {
    const names = fc.constantFrom('_type', 'subject', 'predicateType', 'predicate')
    await fc.assert(
      fc.property(fc.dictionary(names, fc.jsonValue()), async (change) => {
        const bundle = await envelopeBundle(bytesOf({ ...signStatement(digest), ...change }), ours)
        const outcome = await outcomeOf(bytesOf(bundle))
        const harmless = Object.keys(change).every((name) => name === 'predicate')
        expect(outcome === 'read' || outcome instanceof AdmissionError).toBe(true)
        if (harmless) expect(outcome).toBe('read')
      }),
    )
  })

  test('reads a bundle nested too deeply as malformed, not as a crash', async () => {
    const deep = Buffer.from(
      `{"mediaType":"${SIGN_PREDICATE}","a":${'['.repeat(100_000)}${']'.repeat(100_000)}}`,
    )
    expect(await outcomeOf(deep)).toMatchObject({ code: 'JSON_INVALID' })
  })

  test('reads a bundle of a million values as malformed, without making them', async () => {
    const many = Buffer.from(`{"mediaType":"${SIGN_PREDICATE}","a":[${'{},'.repeat(1_000_000)}0]}`)
    expect(await outcomeOf(many)).toMatchObject({ code: 'JSON_INVALID' })
  })
})
