import { describe, expect, it } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { createDryRunPod, meetsConditions } from '#shared/tools/fleet/inspect/dry-run/pod.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { notPassingCondition } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { subjectOf } from '#test/shared/tools/webhook/verified-list/setup.ts'

const getUser = async () => ({})
const OWNER = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', controller: true }

describe('the match conditions that a dry-run Pod meets', () => {
  it.each([
    ['one about its namespace', "request.namespace == 'shop'", [true, false]],
    ['none that does not compile', 'request.namespace ==', [false, false]],
  ])('each Pod is evaluated for itself: %s', async (_, expression, expected) => {
    const met = ['shop', 'bank'].map((namespace) =>
      meetsConditions(createDryRunPod(namespace, {}), [{ name: 'c', expression }], getUser),
    )
    expect(await Promise.all(met)).toEqual(expected)
  })

  it('the copy of ValidatingPolicies skips no Pod without an owner, unless it was edited', async () => {
    const subject = await subjectOf([policyDocument({ isValidating: true })])
    const condition = notPassingCondition((await findVerifiedLists(subject)).passing[0]!)
    const pod = createDryRunPod('shop', {})
    const edited = { ...condition, expression: `false && (\n${condition.expression})` }
    expect(await meetsConditions(pod, [condition], getUser)).toBe(true)
    expect(await meetsConditions(pod, [edited], getUser)).toBe(false)
    const owned = withMetadata(pod, { ownerReferences: [OWNER] })
    expect(await meetsConditions(owned, [condition], getUser)).toBe(false)
  })
})
