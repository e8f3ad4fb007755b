import { expect, onTestFinished, test } from 'vitest'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { stage } from '../suite.ts'
import { hardened, owned } from './objects.ts'
import { DOWN, ON, shop } from './shop.ts'
import { create } from './workloads.ts'

const NO_IMAGE = { matchImageReferences: [{ glob: 'other.example.com/*' }] }

export function testKeyless(): void {
  test("under a keyless policy, only the workflow's image is listed, and only while its signature exists", async () => {
    const now = Math.floor(Date.now() / 1000)
    const sigstore = new LocalSigstore(now)
    const push = (name: string, signer = keylessSigner(sigstore)) =>
      shop.push(`keyless/${name}`, { signer })
    const released = await push('released')
    const others = [
      await push(
        'fork',
        keylessSigner(sigstore, { leaf: { names: { uri: [`${SUBJECT}-fork`] } } }),
      ),
      await push('forged', keylessSigner(new LocalSigstore(now))),
    ]
    const labels = { signed: 'keyless' }
    // The workloads are there before the policy is.
    await shop.release({ policies: [stage.policy('other', NO_IMAGE)], cluster: ON })
    for (const [at, { pinned }] of [released, ...others].entries())
      await create(hardened('CronJob', pinned, { name: `keyless-${at}`, labels }))
    onTestFinished(async () => {
      await shop.ns.kubectl('delete cronjobs -l signed=keyless')
      await shop.release({ cluster: ON })
    })
    const cosign = {
      keyless: { identities: [{ issuer: ISSUER, subject: SUBJECT }] },
      trustedRoot: { value: JSON.stringify(sigstore.trustedRoot()) },
    }
    const policy = stage.policy('keyless', {
      attestors: [{ name: 'team', cosign }],
      matchImageReferences: [{ glob: `${stage.registry.host}/shop/keyless/*` }],
    })
    await shop.release({ policies: [policy], cluster: ON })

    await stage.functions.while(DOWN, async () => {
      expect(await shop.tryPod(owned(released.pinned))).toBe('admitted')
      for (const { pinned } of others)
        expect(await shop.tryPod(owned(pinned))).toContain('failed calling webhook')
    })
    await shop.deleteSignature(released)
    expect(await shop.refresh()).toMatchObject({
      code: 0,
      revoked: [{ workloads: ['shop/CronJob/keyless-0'] }],
    })
    expect(await shop.readEntries()).not.toContain(released.pinned)
  })
}
