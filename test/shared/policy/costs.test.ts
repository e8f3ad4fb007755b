import { expect, test } from 'vitest'
import { kubernetesCosts } from '#shared/cel/run/cost/kubernetes.ts'
import { loadRuntime, planOptions } from '#shared/policy/prepare.ts'
import { compiledPolicy } from './documents.ts'

test.each([
  ['nothing more', "images.containers.all(image, image.contains('a'))"],
  ['sets', 'sets.contains(images.containers, [])'],
  ['sortBy', 'images.containers.sortBy(image, image) == []'],
  ['quantities', "isQuantity('1Gi')"],
])('a policy that calls %s is charged as the API server charges', async (_, expression) => {
  const policy = await compiledPolicy({ validations: [{ expression }] })
  expect(planOptions(await loadRuntime(policy)).costs).toBe(kubernetesCosts)
})

test.each([
  'images.containers.size() == 0',
  'sets.contains(images.containers, [])',
  'size(object.spec.containers) == 0',
  "object.?kind.orValue('') == ''",
  'object.?kind.or(object.?apiVersion).hasValue()',
])('%s loads no library', async (expression) => {
  const policy = await compiledPolicy({ validations: [{ expression }] })
  expect(Object.keys(await loadRuntime(policy))).toEqual([])
})
