import { describe, expect, test } from 'vitest'
import { deploymentOf } from '#test/contract/deploy.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { POD_RULE, policyDocument, validatingDocument } from '#test/shared/policy/documents.ts'

const about = (resource: string, operation = 'CREATE') => ({
  matchConstraints: {
    resourceRules: [{ ...POD_RULE, resources: [resource], operations: [operation] }],
  },
})

const deploy = (other: object, cluster: object) =>
  deploymentOf([policyDocument({}, 'signed'), other], {}, { imageReview: true, ...cluster })

describe('a cluster with image reviews', () => {
  test.each<[string, string, object]>([
    ['about Pods', 'ValidatingPolicy rule', validatingDocument()],
    ['of a namespace', 'NamespacedValidatingPolicy a/rule', validatingDocument({}, 'a/rule')],
    ['about exec', 'ValidatingPolicy rule', validatingDocument(about('pods/exec', 'CONNECT'))],
    ['about Services', 'ValidatingPolicy rule', validatingDocument(about('services'))],
    ['that mutates', 'MutatingPolicy rule', labelling('rule', 'team', "'shop'")],
    ['about deletions', 'ImageValidatingPolicy a', policyDocument(about('pods', 'DELETE'), 'a')],
  ])('needs a list that leaves out a policy %s', async (_, named, other) => {
    await expect(deploy(other, {})).rejects.toThrow(
      new RegExp(`^clusters\\[0\\]\\.imageReview: ${named} .* works only in a webhook.*$`),
    )
    await expect(deploy(other, { imageReview: { policies: ['signed'] } })).resolves.toBeDefined()
  })

  test.each<[string, object, object]>([
    ['is on trial', validatingDocument({ validationActions: ['Warn'] }), {}],
    ['the cluster does not have', validatingDocument(), { policies: ['signed'] }],
  ])('needs no list for a policy that %s', async (_, other, cluster) => {
    await expect(deploy(other, cluster)).resolves.toBeDefined()
  })

  test.each([
    ['by its own name', 'rule', 'image policy "rule" not found; available image policies: signed'],
    ['by the name of an image policy', 'signed', 'give it a name that no image policy has'],
  ])('cannot list a ValidatingPolicy %s', async (_, name, says) => {
    const imageReview = { policies: [name] }
    await expect(deploy(validatingDocument({}, name), { imageReview })).rejects.toThrow(says)
  })

  test('needs an image policy', async () => {
    await expect(deploymentOf([validatingDocument()], {}, { imageReview: true })).rejects.toThrow(
      'none of its image policies matches Pod creation',
    )
  })
})
