import { expect, test } from 'vitest'
import { kubernetesCosts } from '#shared/cel/run/cost/kubernetes.ts'
import { plainCosts } from '#shared/cel/run/cost/standard.ts'
import { loadRuntime, planOptions } from '#shared/policy/prepare.ts'
import { compiledPolicy } from './documents.ts'

test('what is called without another library costs the same by both tables', () => {
  for (const [id, { fn }] of Object.entries(planOptions({}).implementations)) {
    for (const overload of [id, undefined]) {
      expect([fn, plainCosts.call(fn, overload)]).toEqual([fn, kubernetesCosts.call(fn, overload)])
    }
  }
  const plain = plainCosts.equality('_!=_')
  expect(kubernetesCosts.equality('_!=_')).toBe(plain)
})

test.each([
  ['nothing more', "images.containers.all(image, image.contains('a'))", undefined],
  ['sets', 'sets.contains(images.containers, [])', kubernetesCosts],
  ['sortBy', 'images.containers.sortBy(image, image) == []', kubernetesCosts],
  ['quantities', "isQuantity('1Gi')", kubernetesCosts],
])('a policy that calls %s is charged as the API server charges', async (_, expression, costs) => {
  const policy = await compiledPolicy({ validations: [{ expression }] })
  expect((await loadRuntime(policy)).costs).toBe(costs)
})

test.each([
  'images.containers.size() == 0',
  'size(object.spec.containers) == 0',
  "object.?kind.orValue('') == ''",
  'object.?kind.or(object.?apiVersion).hasValue()',
])('%s loads no library', async (expression) => {
  const policy = await compiledPolicy({ validations: [{ expression }] })
  expect(Object.keys(await loadRuntime(policy))).toEqual([])
})
