import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'
import { expect, test } from 'vitest'
import { readRepository } from '#cli/commands/migrate/trust-roots/repository.ts'
import { utf8 } from '#shared/bytes.ts'
import { type Publication, TufRepository } from '#test/fakes/tuf.ts'
import { PEM } from '#test/shared/policy/documents.ts'

const uri = 'https://rekor.example.com'

async function readPacked(options: Publication = {}) {
  const repository = new TufRepository()
  const custom = { log: { sigstore: { usage: 'Rekor', uri } } }
  repository.publish({ log: utf8(PEM) }, { custom, ...options })
  const entries = [...repository.files].map(([name, body]) => ({
    header: { name, size: body.length },
    body,
  }))
  return readRepository({
    root: repository.root,
    archive: gzipSync(await packTar(entries)),
    targets: 'targets',
    trustedRootTarget: 'trusted_root.json',
  })
}

test('a key in a packed repository is trusted for its usage alone', async () => {
  expect(await readPacked()).toMatchObject({
    tlogs: [{ baseUrl: uri, publicKey: { rawBytes: PEM.replace(/-.*|\n/g, '') } }],
    ctlogs: [],
    certificateAuthorities: [],
  })
})

test.each<[string, Publication, string]>([
  ['has expired', { expires: { timestamp: '2020-01-01T00:00:00Z' } }, 'expired'],
  ['a stranger signed', { signedBy: { targets: new TufRepository().keys.root } }, 'signed by 0'],
])('a packed repository that %s is refused', async (_, options, reason) => {
  await expect(readPacked(options)).rejects.toThrow(reason)
})
