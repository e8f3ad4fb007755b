import { expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { toBase64 } from '#shared/bytes.ts'
import { notSupported } from '../setup.ts'
import { judge } from './setup.ts'

test('deeply nested ASN.1 ends at the limit of a certificate', async () => {
  let nested: Uint8Array = new Uint8Array()
  while (nested.length < 30_000) nested = der.octets(nested)
  const extra = [der.sequence(der.oid('1.2.3.4'), der.octets(nested))]
  const verdict = await judge({
    bundle: { rekor: 'v2', timestamps: [], leaf: { extra } },
    change: (bundle) => {
      bundle.verificationMaterial.timestampVerificationData.rfc3161Timestamps = Array.from(
        { length: 32 },
        (_, i) => ({
          signedTimestamp: toBase64(der.sequence(nested, der.integer(Uint8Array.of(i)))),
        }),
      )
    },
  })
  expect(verdict).toMatchObject(notSupported('a certificate has more than 16384 bytes'))
})
