// @module-tag full

import { describe, expect, test } from 'vitest'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { OUTCOMES, pod, SEAL, workload } from './parts/objects.ts'
import { matching } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

/** What a dry run says. API servers take up their own policies a second or so after they were written, so scenarios poll it. */
async function said(line: string, input?: object): Promise<string> {
  return (await ns.attempt(`${line} --dry-run=server`, input)).stderr
}

describeCluster('companion policies', () => {
  describe('where mutate is not called for updates', () => {
    installed(() => ({
      policies: [stage.policy('signed', { matchConstraints: matching(['pods'], ['CREATE']) })],
      flags: '--companion',
      ...PINNING_WORKLOADS,
    }))

    test.each([SEAL, OUTCOMES])('a user may remove %s and may not write it', async (key) => {
      await ns.create(pod(images.signed.tag))
      await expect
        .poll(() => said(`annotate --overwrite pod/web ${key}=forged`))
        .toContain(ADMISSION_SAYS.annotationsAreOurs)
      await ns.kubectl(`annotate pod/web ${key}-`)
    })

    test('a Deployment is rolled out and back', async () => {
      await ns.create(workload('Deployment', images.signed.tag))
      await ns.rollOut()
      await ns.kubectl(`set image deployment/web app=${images.alsoSigned.tag}`)
      await ns.rollOut()
      await ns.kubectl('rollout undo deployment/web')
      await ns.rollOut()
      await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
    })
  })

  describe('where mutate fails open', () => {
    const warning = ADMISSION_SAYS.mutateFailedOpen
    installed(() => ({
      policies: [stage.policy('signed', { failurePolicy: 'Ignore' })],
      flags: '--companion',
    }))

    const warnsOfOutage = () =>
      stage.functions.while({ mutate: 'down', validate: 'down' }, async () => {
        await expect
          .poll(() => said('create -f -', pod(images.unsigned.tag, { name: 'unseen' })))
          .toContain(warning)
      })

    test('a Pod that it did not see gets a warning, and one that it saw gets none', async () => {
      await warnsOfOutage()
      expect(await said('create -f -', pod(images.signed.tag))).toBe('')
    })

    test('a label on a Pod from before the webhooks is not taken for an outage', async () => {
      await stage.beforeWebhooks(() => ns.create(pod(images.signed.tag)))
      await warnsOfOutage()
      expect(await said('label pod/web tier=front')).toBe('')
    })
  })
})
