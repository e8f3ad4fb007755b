import { expect, test } from 'vitest'
import { pushMultiArchImage } from '#test/fakes/multi-arch.ts'
import { runningPod } from '#test/fakes/running.ts'
import { policyText } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { runs, startAudits } from './setup.ts'

const { world, signed, audit, run } = await startAudits()

const forImages = (name: string, glob: string, expression: string) =>
  policyDocument(
    {
      matchImageReferences: [{ glob }],
      validations: [{ expression }],
      validationConfigurations: { required: false, mutateDigest: false, verifyDigest: false },
    },
    name,
  )

const OWN = policyText(world.keys)
const VENDOR = forImages('vendor', 'vendor.test/*', 'images.containers.size() == 0')
const WEB = runningPod('web', [runs(signed)], { owner: ['apps/v1', 'StatefulSet', 'web'] })
const toSetup = (more: object) => ({ policies: [OWN, more] })

test('a workload has passed only the policies that match its images', async () => {
  const { workloads, report, found } = await audit([WEB], toSetup(VENDOR))
  expect([workloads[0]?.passed, found]).toEqual([['signed'], [0]])
  expect(report.clusters[0]?.unusedPolicies).toMatchObject([{ key: 'vendor' }])
  const { out } = await run([WEB], toSetup(VENDOR), '-o', 'policyreport')
  expect(out.match(/(?<=policy: )\w+/g)).toEqual(['signed'])
})

test('a policy that fails is named, although it matches no image of the workload', async () => {
  const labelled = forImages('labelled', 'vendor.test/*', 'has(object.metadata.labels.team)')
  const { workloads } = await audit([WEB], toSetup(labelled))
  expect(workloads[0]?.findings).toMatchObject([{ policy: 'labelled' }])
})

test('a what-if finds the failure of a policy that had no result before', async () => {
  const proposed = [OWN, forImages('vendor', '*', 'images.containers.size() == 0')]
  const { found } = await audit([WEB], { ...toSetup(VENDOR), proposed })
  expect(found).toEqual(['web fail new', 1])
})

// The audit tries the tag's digest too, which this policy does not match. That is a pass.
test("a glob for one platform's digest does not fail the index that admission sees", async () => {
  const target = { url: world.registry.url, repository: 'multi' }
  const { platforms } = await pushMultiArchImage(target, { text: 'multi', tag: '1' })
  const [name, { digest }] = [`${world.registry.host}/multi`, platforms.amd64]
  const blocked = forImages('blocked', `*@${digest}`, 'images.containers.size() == 0')
  const pod = runningPod('web', [[`${name}:1`, `${name}@${digest}`]])
  const { found } = await audit([pod], { policies: [blocked] })
  expect(found).toEqual([0])
})
