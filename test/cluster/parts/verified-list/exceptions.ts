import { afterAll, beforeAll, expect, test } from 'vitest'
import { imagesOf } from '../objects.ts'
import { exception } from '../policies.ts'
import { stage } from '../suite.ts'
import { NAMESPACE, owned } from './objects.ts'
import { DOWN, ON, shop } from './shop.ts'
import { pushed } from './workloads.ts'

/** An exception skips the signer's policy, which has a webhook of its own. The cluster has no digest map. */
export function testExceptedSigner(): void {
  beforeAll(() => {
    const like = (name: string, spec: object) => ({
      ...shop.starter,
      metadata: { name },
      spec: { ...shop.starter.spec, ...spec },
    })
    const from = (name: string, spec: object) =>
      exception(name, {
        policyRefs: [{ kind: 'ImageValidatingPolicy', name }],
        matchConditions: [{ name: 'shop', expression: `request.namespace == '${NAMESPACE}'` }],
        ...spec,
      })
    const older = pushed.older.tag.replace(/:1$/, '')
    const policies = [
      like('signer', { webhookConfiguration: { timeoutSeconds: 15 } }),
      like('default-deny', {
        matchImageReferences: [{ glob: '*' }],
        attestors: [],
        variables: [],
        validations: [{ expression: 'true' }],
        validationConfigurations: { required: true, mutateDigest: false, verifyDigest: false },
      }),
      like('trial', {
        validationActions: ['Audit'],
        matchImageReferences: [{ glob: `${stage.registry.host}/vendor/*` }],
        webhookConfiguration: { timeoutSeconds: 10 },
      }),
      from('signer', {}),
      from('default-deny', { images: [`${older}:*`, `${older}@*`] }),
    ]
    return shop.release({ policies, cluster: ON })
  })
  afterAll(() => shop.release({ cluster: ON }))

  test('a signed tag is still pinned and admitted once it is listed, and an unsigned one denied', async () => {
    expect(await shop.findNeeded(owned(pushed.web.pinned))).toEqual([])
    const pods = `${shop.ns.pathOf('Pod')}?dryRun=All`
    const stored = await stage.plane.api('POST', pods, owned(pushed.web.tag))
    expect(imagesOf(JSON.parse(stored))).toEqual([pushed.web.pinned])
    expect(await shop.tryPod(owned(pushed.unsigned.tag))).toContain('default-deny failed')
  })

  test('an exempt tag comes back beside a trial with the usual timeout, and no other tag does', () =>
    stage.functions.while(DOWN, async () => {
      expect(await shop.tryPod(owned(pushed.older.tag))).toBe('admitted')
      expect(await shop.tryPod(owned(pushed.unsigned.tag))).toContain('failed calling webhook')
    }))
}
