import { generateKeyPairSync } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import type { KubeObject } from '../objects.ts'
import { exception } from '../policies.ts'
import type { Image } from '../registry.ts'
import { stage } from '../suite.ts'
import { bare, hardened, owned } from './objects.ts'
import { ON, shop } from './shop.ts'

/** A copy of `init`'s policy for the images below `shop/FOLDER/`, with a key of its own. */
function createTeam(name: string, folder = name) {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const text = renderPolicy({
    publicKey: String(publicKey.export({ type: 'spki', format: 'pem' })),
    images: [`${stage.registry.host}/shop/${folder}/*`],
    action: 'Deny',
  })
  return { policy: { ...parse(text), metadata: { name } }, signer: localSigner(privateKey) }
}

/** The functions that the API server calls for this Pod, once for each call. */
async function listCalls(pod: KubeObject): Promise<string[]> {
  expect(await shop.tryPod(pod)).toBe('admitted')
  return stage.functions.calls
    .filter(({ request }) => request?.object?.metadata.name === pod.metadata.name)
    .map(({ phase }) => phase)
}

/** Ten teams each have `init`'s policy, and one has an exception. */
export function testSharing(): void {
  let policies: object[]
  let images: Record<'signed' | 'exempt' | 'foreign' | 'exemptFromOne', Image>

  beforeAll(async () => {
    const [pay, vendor] = [createTeam('pay'), createTeam('vendor')]
    const others = [...'abcdefg'].map((name) => createTeam(`team-${name}`))
    const teams = [pay, vendor, createTeam('cards', 'pay/cards'), ...others]
    const exempting = exception('legacy', {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'pay' }],
      images: [`${stage.registry.host}/shop/*/legacy:*`],
    })
    policies = [...teams.map(({ policy }) => policy), exempting]
    images = {
      signed: await shop.push('pay/api', pay),
      exempt: await shop.push('pay/legacy', { isSigned: false }),
      foreign: await shop.push('pay/by-vendor', vendor),
      exemptFromOne: await shop.push('pay/cards/legacy', { isSigned: false }),
    }
  })
  afterAll(async () => {
    await shop.ns.kubectl('delete cronjob pay --ignore-not-found')
    await shop.release({ cluster: ON })
  })

  async function findWrongVerdicts(): Promise<string[]> {
    const { signed, exempt, foreign, exemptFromOne } = images
    const expected: [KubeObject, string][] = [
      [bare(signed.tag), 'admitted'],
      [owned(signed.pinned), 'admitted'],
      [owned(exempt.tag), 'admitted'],
      [owned(foreign.pinned), 'Policy pay failed'],
      [owned(exemptFromOne.pinned), 'Policy cards failed'],
    ]
    const wrong: string[] = []
    for (const [pod, verdict] of expected) {
      const answer = await shop.tryPod(pod)
      if (!answer.includes(verdict)) wrong.push(`instead of "${verdict}": ${answer}`)
    }
    return wrong
  }

  test('no verdict is wrong, and a Pod costs two calls, or none once it is listed', async () => {
    const { signed } = images
    await shop.release({ policies, cluster: ON })
    await shop.ns.kubectl('apply -f -', hardened('CronJob', signed.pinned, { name: 'pay' }))
    await stage.project.countersign('sync --refresh-only')
    await shop.awaitRbac()
    expect(await findWrongVerdicts()).toEqual([])
    expect(await listCalls(bare(signed.tag))).toEqual(['mutate', 'validate'])
    expect(await listCalls(owned(signed.pinned))).toEqual([])
  })
}
