import { afterAll, expect, test } from 'vitest'
import { messageBundle, toBytes } from '#cli/emulators/publish/formats.ts'
import { readBundleContent } from '#shared/signature/layouts/bundle.ts'
import { openStage } from '../setup.ts'
import { ours, pushScans, type Scan, theirs, VULN, verifyScans } from './setup.ts'

const stage = await openStage()
afterAll(() => stage.close())

const SBOM = 'https://cyclonedx.org/bom'

test.each<Scan & { status: string }>([
  { name: 'of the attestor', status: 'verified' },
  { name: 'of another key', by: theirs, status: 'rejected' },
  { name: 'of another type', type: SBOM, status: 'rejected' },
  { name: 'that only its manifest gives the type', type: SBOM, label: VULN, status: 'rejected' },
])('a bundle with an attestation $name is $status', async ({ status, ...scan }) => {
  const image = await stage.image()
  await pushScans(stage, image, [scan])
  expect((await verifyScans(stage, image)).status).toBe(status)
})

test('a message signature is no attestation', async () => {
  const image = await stage.image()
  const bundle = new Uint8Array(toBytes(await messageBundle(image, ours)))
  const manifest = async () => new Uint8Array(image.manifest!)
  const content = readBundleContent(bundle, image.descriptor.digest, manifest, [VULN])
  await expect(content).rejects.toThrow('not an attestation')
})
