import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import { loadTrustedRoots } from '#shared/signature/sigstore/trusted-root.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { Json } from '#test/fakes/sigstore.ts'

/**
 * cosign 3.0.4 wrote these trusted roots and bundles, and verified them. `v1` is from rekor 1.5.4
 * at 127.0.0.1:24130, whose checkpoints have its default name, that of the machine. `v2` is from
 * rekor-tiles 2.3.0 at localhost:24120, whose checkpoints say `localhost`.
 */
const recorded = (version: string): Json =>
  JSON.parse(readFileSync(new URL(`../recorded/rekor-${version}.json`, import.meta.url), 'utf8'))

const at = (baseUrl: string) => (material: Json) => {
  material.trustedRoot.tlogs[0].baseUrl = baseUrl
}
const renamed = (from: RegExp, to: string) => (material: Json) => {
  const { checkpoint } = material.bundle.verificationMaterial.tlogEntries[0].inclusionProof
  checkpoint.envelope = checkpoint.envelope.replace(from, to)
}
const NOT_SIGNED = 'checkpoint is not signed by the log of the entry'

test.each<{ name: string; version: string; change?: (material: Json) => void; reason?: string }>([
  { name: 'v1 with its default name verifies', version: 'v1' },
  { name: 'v2 at an address with a port verifies', version: 'v2' },
  { name: 'v2 below a path verifies', version: 'v2', change: at('https://localhost/rekor/') },
  {
    name: 'v2 at another host is refused, with both names',
    version: 'v2',
    change: at('https://localhost.example.com:8443'),
    reason: 'checkpoint of another log: "localhost", expected localhost.example.com',
  },
  {
    name: 'v1 whose checkpoint was given another tree is refused',
    version: 'v1',
    change: renamed(/ - \d+/, ' - 1'),
    reason: NOT_SIGNED,
  },
  {
    name: 'v2 whose checkpoint was made to look like v1 is refused',
    version: 'v2',
    change: renamed(/^localhost/, 'localhost - 1'),
    reason: NOT_SIGNED,
  },
])('an entry of a private Rekor $name', async ({ version, change, reason }) => {
  const material = recorded(version)
  change?.(material)
  const spki = publicKeyFromPem(material.publicKey)
  const verdict = await verifyBundle(utf8(JSON.stringify(material.bundle)), {
    artifact: { bytes: utf8('an artifact') },
    trust: await loadTrustedRoots(utf8(JSON.stringify(material.trustedRoot))),
    signer: { key: await importVerifyingKey(spki), spki },
    now: 0,
  })
  expect(verdict).toMatchObject(reason ? { status: 'rejected', reason } : { status: 'verified' })
})
