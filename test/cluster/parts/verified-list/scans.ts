import { expect, onTestFinished } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { trusting } from '../policies.ts'
import { stage } from '../suite.ts'
import { hardened, owned } from './objects.ts'
import { DOWN, ON, shop } from './shop.ts'
import { create } from './workloads.ts'

const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
const DATE = 'timestamp(extractPayload(i, attestations.scan).predicate.metadata.scanFinishedOn)'
const IS_RECENT = `time.now() - ${DATE} < duration('168h')`

/** Runs a signed image whose scan has this age, and returns a new Pod of it. */
async function runScanned(name: string, hours: number) {
  const { host } = stage.registry
  const target = { url: `http://${host}`, repository: `shop/scanned/${name}` }
  const descriptor = await pushImage(target, { text: name, tag: '1' })
  const image = { descriptor, reference: `${host}/${target.repository}` }
  const metadata = { scanFinishedOn: new Date(Date.now() - hours * HOUR_MS).toISOString() }
  await signImage(target, image, [shop.byKey], 'tag')
  await attest(target, image, shop.byKey, {
    predicateType: SCAN,
    predicate: { metadata },
    layout: 'tag',
  })
  const pinned = `${image.reference}:1@${descriptor.digest}`
  await create(hardened('ReplicaSet', pinned, { name, labels: { app: name } }))
  onTestFinished(
    async () => void (await shop.ns.kubectl(`delete replicaset ${name} --cascade=foreground`)),
  )
  await expect.poll(() => shop.ns.images('Pod')).toContain(pinned)
  return owned(pinned)
}

function requireScan(check: string) {
  const expression = `images.containers.all(i, verifyAttestationSignatures(i, attestations.scan, [attestors.team]) > 0 && ${check})`
  const scanned = stage.policy('scanned', {
    matchImageReferences: [{ glob: `${stage.registry.host}/shop/scanned/*` }],
    attestors: trusting({ kms: shop.kmsKey }),
    attestations: [{ name: 'scan', intoto: { type: SCAN } }],
    validations: [{ expression }],
  })
  return { policies: [shop.starter, scanned], cluster: ON } as const
}

export async function listRecentScan(): Promise<void> {
  const [recent, ageing] = [await runScanned('recent', 24), await runScanned('ageing', 160)]
  onTestFinished(() => shop.release({ cluster: ON }))
  await shop.release(requireScan(IS_RECENT))
  expect(await shop.tryPod(ageing)).toBe('admitted')
  const audited = await stage.project.run('audit -o csv')
  expect(audited.stdout.match(/\w+,time-runs-out,\w+/g)).toEqual(['ageing,time-runs-out,scanned'])
  await stage.functions.while(DOWN, async () => {
    expect(await shop.tryPod(recent)).toBe('admitted')
    expect(await shop.tryPod(ageing)).toContain('failed calling webhook')
  })

  shop.write(requireScan(`${IS_RECENT} && time.now().getHours() < 24`))
  const { stdout } = await stage.project.run('audit --policies policies -o csv')
  expect(stdout).toMatch(/recent,lost-in-outage,scanned,.*would no longer come back/)
  expect(stdout).not.toContain('ageing,lost-in-outage')
}
