import { expect, test } from 'vitest'
import { getRolloutKey } from '#shared/admission/rollout.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { sampleRequest } from '#test/fakes/review.ts'

interface Pod {
  owner?: JsonObject
  labels?: JsonObject
  request?: Partial<AdmissionRequest>
}

function keyOf({ owner, labels = {}, request }: Pod) {
  const reference = { apiVersion: 'apps/v1', uid: 'a', controller: true, ...owner }
  const object = { metadata: { labels, ownerReferences: [reference] } }
  return getRolloutKey(sampleRequest({ object, ...request }))
}

const OPERATOR = { apiVersion: 'example.com/v1' }
const revision = (hash: string, name = 'controller-revision-hash') => ({ labels: { [name]: hash } })

test.each<[string, Pod, Pod]>([
  ['a Job', { owner: { apiVersion: 'batch/v1' } }, { labels: { 'job-completion-index': '1' } }],
  ['a StatefulSet', revision('1'), { labels: { ...revision('1').labels, 'pod-index': '2' } }],
  ['an operator that has revisions', { owner: OPERATOR, ...revision('1') }, revision('1')],
])('the Pods of %s are one rollout', (_, first, second) => {
  expect([keyOf(first), keyOf(second)]).toEqual([expect.any(String), keyOf(first)])
})

test.each<[string, Pod, Pod]>([
  ['owner', {}, { owner: { uid: 'b' } }],
  ['namespace', {}, { request: { namespace: 'lab' } }],
  ['revision', revision('1'), revision('2')],
  ['template', revision('1', 'pod-template-hash'), revision('2', 'pod-template-hash')],
])('a Pod of another %s is of another rollout', (_, first, second) => {
  expect(keyOf(first)).not.toBe(keyOf(second))
})

test.each<[string, Pod]>([
  ['a Pod without a controller', { owner: { controller: false } }],
  ['a Pod whose owner has no uid', { owner: { uid: '' } }],
  ["an operator's Pod without a revision", { owner: OPERATOR }],
  ['a Pod with an overlong revision', revision('1'.repeat(2000))],
  ['an update of a Pod', { request: { operation: 'UPDATE' } }],
  ["a CronJob's Job", { request: { kind: { group: 'batch', version: 'v1', kind: 'Job' } } }],
])('%s is of no rollout', (_, pod) => {
  expect(keyOf(pod)).toBeUndefined()
})
