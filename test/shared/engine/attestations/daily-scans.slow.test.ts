import { expect, onTestFinished, test } from 'vitest'
import type { FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { callFor, podWith, requestFor, said } from '#test/fakes/world.ts'
import { newVerifier, pushScans, rewriteList } from '../../signature/attestation/setup.ts'
import { NOW, openStage } from '../../signature/setup.ts'
import { only, policy, useWorld, VERIFIED, VULN, world } from './setup.ts'

useWorld()

test('a Pod whose scans outlast the review is told what to change, and its next try is admitted', async () => {
  const stage = await openStage({ referrersApi: false })
  onTestFinished(() => stage.close())
  const image = await stage.image()
  const by = world.signers.release
  const scans = Array.from({ length: 30 }, (_, at) => ({
    name: '',
    scanned: at + 1,
    created: at + 1,
    by,
  }))
  await pushScans(stage, image, scans)
  await rewriteList(stage.target, image)
  let review = { deadline: new AbortController(), manifests: 0 }
  const slow: FetchPort = (url, init) => {
    if (url.includes('/manifests/sha256:') && ++review.manifests === 24) review.deadline.abort()
    return fetch(url, init)
  }
  const live = {
    registry: createRegistryClient({
      fetch: slow,
      now: () => NOW,
      credentials: async () => undefined,
      plainHttpHosts: [stage.registry.host],
    }),
    verifier: newVerifier(),
  }
  const text = policy({
    attestations: [{ name: 'slsa', intoto: { type: VULN } }],
    ...only(VERIFIED),
  })
  const engine = await world.engine([text], { live: async () => live })
  const request = requestFor(podWith([`${image.reference}@${image.descriptor.digest}`]))
  const ask = async (cluster: string) => {
    review = { deadline: new AbortController(), manifests: 0 }
    return said(
      await engine.validate(request, callFor({ cluster, signal: review.deadline.signal })),
    )
  }
  const denial =
    /did not answer in time.* use "countersign attest".* but keep the newest attestation/
  expect(await ask('prod')).toMatch(denial)
  expect(await ask('lab')).toMatch(denial)
  expect(await ask('prod')).toBe('admitted')
})
