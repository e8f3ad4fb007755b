import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { attest } from '#cli/emulators/publish/sign.ts'
import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import { createPlanner } from '#shared/tools/fleet/audit/plans.ts'
import type { AuditedCluster } from '#shared/tools/fleet/audit/policies.ts'
import { runningPod } from '#test/fakes/running.ts'
import { createDocuments } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits } from './setup.ts'

// The audit counts the same policies as signers that admission does.

const { world, run, audit } = await startAudits()
const { signer, shopWith, defaultDeny } = createDocuments(world)
const SCAN = 'https://cosign.sigstore.dev/attestation/vuln/v1'
const ours = await world.push('shop/api', ['release'])
const unscanned = await world.push('stranger/bare', [])
const scanned = await world.push('stranger/miner', [])
await attest(scanned.target, scanned, world.signers.release, {
  predicateType: SCAN,
  predicate: {},
  layout: 'tag',
})

const scan = shopWith(
  ['verifyAttestationSignatures(i, attestations.scan, [attestors.release]) > 0'],
  {
    matchImageReferences: [{ glob: '*' }],
    attestations: [{ name: 'scan', intoto: { type: SCAN } }],
  },
)
const annotated = {
  ...scan,
  metadata: { name: 'scan', annotations: { [SIGNER_ANNOTATION]: 'scan' } },
}
const shop = signer('shop', 'release')
const selecting = signer('shop', 'release', {
  matchConstraints: {
    ...shop.spec.matchConstraints,
    namespaceSelector: { matchExpressions: [{ key: 'legacy', operator: 'DoesNotExist' }] },
  },
})
const slow = signer('shop', 'release', { webhookConfiguration: { timeoutSeconds: 20 } })

const api = { server: 'https://127.0.0.1:1', tokenEnv: 'API_TOKEN' }
const VERIFIED = [{ verified: 1, denying: 1 }, 0]
const DENIED = [{ failing: 1, denying: 1 }, 1]

test.each<[string, typeof ours, object[], Setup, unknown[]]>([
  ['a scan does not verify an image', scanned, [scan], {}, [{ unchecked: 1 }, 0]],
  ['nor does it cover one', unscanned, [scan], {}, [{ failing: 1 }, 1]],
  ['nor does default deny take it', scanned, [scan, defaultDeny()], {}, DENIED],
  ['nor in a what-if', scanned, [scan], { proposed: [scan, defaultDeny()] }, DENIED],
  ['an annotated attestation counts', scanned, [annotated, defaultDeny()], {}, VERIFIED],
  ['a signer in another webhook counts', ours, [slow, defaultDeny()], {}, VERIFIED],
  [
    'so does one that selects by labels, with an api login',
    ours,
    [selecting, defaultDeny()],
    { cluster: { api } },
    VERIFIED,
  ],
  [
    'a signer that the cluster does not list does not',
    ours,
    [slow, defaultDeny()],
    { cluster: { policies: ['default-deny'] } },
    DENIED,
  ],
])('%s', async (_, image, policies, setup, expected) => {
  const { report } = await audit([runningPod('web', [runs(image)])], { policies, ...setup })
  const { images: __, ...counts } = report.clusters[0]?.coverage ?? {}
  const found = Object.fromEntries(Object.entries(counts).filter(([, count]) => count))
  expect([found, report.exitCode]).toEqual(expected)
})

test('an image that only a scan matches gets a printed exception', async () => {
  const date = new Date(Date.now() + 30 * 24 * 60 * 60 * 1000).toISOString().slice(0, 10)
  const setup = { policies: [scan, defaultDeny()] }
  const pod = runningPod('web', [runs(scanned)])
  const { code, out } = await run([pod], setup, '--print-exceptions', '--expires', date)
  expect([code, parse(out).spec.images]).toEqual([0, [scanned.tagged]])
})

test.each<[string, Partial<AuditedCluster>, boolean]>([
  ['their name', { name: 'other' }, true],
  ['an api login', { api }, false],
])('whether clusters that differ in %s share a plan', async (_, difference, isShared) => {
  const getPlan = createPlanner([], undefined)
  const plans = [await getPlan({ name: 'prod' }), await getPlan({ name: 'prod', ...difference })]
  expect(plans[0] === plans[1]).toBe(isShared)
})
