import { generateKeyPairSync } from 'node:crypto'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { whileAsking } from '../load.ts'
import type { KubeObject } from '../objects.ts'
import { exception } from '../policies.ts'
import type { Setup } from '../project.ts'
import type { Image } from '../registry.ts'
import { stage } from '../suite.ts'
import { bare, hardened, owned } from './objects.ts'
import { ON, shop } from './shop.ts'

const WITHOUT_KEYS = { staleWebhooks: undefined, trialUntilDeny: undefined }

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

/** Three teams each have `init`'s policy, and the project gets `defaults` while Pods are asked for. */
export function testSharing(): void {
  let policies: object[]
  let images: Record<'signed' | 'exempt' | 'foreign' | 'exemptFromOne', Image>

  beforeAll(async () => {
    const [pay, vendor] = [createTeam('pay'), createTeam('vendor')]
    const teams = [pay, vendor, createTeam('cards', 'pay/cards')]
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

  test.each<[string, 'deploy' | 'sync', Partial<Setup>]>([
    ['with the list', 'deploy', { cluster: ON }],
    ['with the list', 'sync', { cluster: ON }],
    ['with the list and none of its keys', 'deploy', { cluster: ON, ...WITHOUT_KEYS }],
    ['with the list and none of its keys', 'sync', { cluster: ON, ...WITHOUT_KEYS }],
    ['without the list', 'deploy', {}],
    ['without the list', 'sync', {}],
    ['without the list and with none of its keys', 'deploy', WITHOUT_KEYS],
    ['without the list and with none of its keys', 'sync', WITHOUT_KEYS],
  ])(
    '%s, %s first, no verdict is wrong, and a Pod then costs two calls',
    FULL_ONLY,
    async (_, first, setup) => {
      const { project, neighbours } = stage
      const { signed } = images
      await shop.release({ ...setup, policies })
      await shop.ns.kubectl('apply -f -', hardened('CronJob', signed.pinned, { name: 'pay' }))
      if (setup.cluster) await project.countersign('sync --refresh-only')
      expect((await listCalls(bare(signed.tag))).length).toBeGreaterThanOrEqual(6)

      shop.write({ ...setup, ...WITHOUT_KEYS, policies, defaults: '0.7' })
      const deploy = () => project.deploy()
      const sync = () => project.countersign('sync').then(neighbours.inForce)
      await whileAsking(first === 'deploy' ? [deploy, sync] : [sync, deploy], findWrongVerdicts)

      expect(await listCalls(bare(signed.tag))).toEqual(['mutate', 'validate'])
      if (setup.cluster === undefined) return
      // Functions that get other settings confirm a refresh only after their deployment.
      if (first === 'sync') await project.countersign('sync --refresh-only')
      await shop.awaitRbac()
      expect(await listCalls(owned(signed.pinned))).toEqual([])
      await project.countersign('status')
    },
  )

  test('ten copies cost a Pod two calls too', async () => {
    const others = [...'abcdefg'].map((name) => createTeam(`team-${name}`).policy)
    await shop.release({ policies: [...policies, ...others], defaults: '0.7', cluster: ON })
    expect(await findWrongVerdicts()).toEqual([])
    expect(await listCalls(bare(images.signed.tag))).toEqual(['mutate', 'validate'])
  })
}
