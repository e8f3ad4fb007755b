import { expect, test } from 'vitest'
import { NETWORK_SAYS } from '#test/sentences/network.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { client, never } from './setup.ts'

// What a read says when it fails. The tests in test/clients/ have the real registries.

const APP = { host: 'registry.example.com', repository: 'app' }
const DIGEST = `sha256:${'a'.repeat(64)}`

test('a 404 about the Accept header is blamed on a proxy', async () => {
  const errors = [
    { code: 'MANIFEST_UNKNOWN', message: 'accept header does not support OCI manifests' },
  ]
  const fetch = async () => Response.json({ errors }, { status: 404 })
  const read = client([], { fetch }).session(never()).manifest(APP, '1')
  await expect(read).rejects.toThrow(NETWORK_SAYS.noAccept)
})

test('a private address is refused as such', async () => {
  const read = client([])
    .session(never())
    .manifest({ ...APP, host: '10.0.0.1' }, '1')
  await expect(read).rejects.toThrow(NETWORK_SAYS.notPublic)
})

test('an attestation that can never fit names the limit', async () => {
  const session = client([], { maxAttestationBytes: 8 * 2 ** 20 }).session(never())
  const read = session.attestation(APP, { mediaType: 'a/b', digest: DIGEST, size: 20_000_000 })
  await expect(read).rejects.toThrow(new RegExp(SIGNATURE_SAYS.tooLarge(8)))
})
