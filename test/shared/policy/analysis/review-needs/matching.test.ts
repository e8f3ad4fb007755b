import { describe, expect, test } from 'vitest'
import { reviewNeeds } from '#shared/policy/analysis/review-needs.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { compiledPolicy, keyAttestor, load, POD_RULE, policyDocument } from '../../documents.ts'

describe('what a policy is about', () => {
  const rules = (...resourceRules: object[]) => ({
    matchConstraints: { resourceRules: resourceRules.map((rule) => ({ ...POD_RULE, ...rule })) },
  })
  const at = (rest: string) => `spec.matchConstraints.${rest}`

  test.each<[string, object, { isAsked: boolean; needs: { path: string; what: string }[] }]>([
    ['pods', rules({}), { isAsked: true, needs: [] }],
    [
      'everything',
      rules({ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*'] }),
      { isAsked: true, needs: [] },
    ],
    [
      'deployments',
      rules({ apiGroups: ['apps'], resources: ['deployments'] }),
      { isAsked: false, needs: [] },
    ],
    ['pods that go away', rules({ operations: ['DELETE'] }), { isAsked: false, needs: [] }],
    [
      'other subresources',
      rules({ resources: ['pods/exec', 'pods/status'] }),
      { isAsked: false, needs: [] },
    ],
    [
      'updates alone',
      rules({ operations: ['DELETE'] }, { operations: ['UPDATE'], resources: ['pods'] }),
      { isAsked: true, needs: [{ path: at('resourceRules[1]'), what: 'UPDATE of pods' }] },
    ],
    [
      'ephemeral containers alone',
      rules({ resources: ['pods/ephemeralcontainers'] }),
      {
        isAsked: true,
        needs: [{ path: at('resourceRules[0]'), what: 'UPDATE of pods/ephemeralcontainers' }],
      },
    ],
    [
      'pods of some names',
      rules({ operations: ['UPDATE'] }, { resourceNames: ['web'] }),
      {
        isAsked: true,
        needs: [{ path: at('resourceRules[1].resourceNames'), what: 'names of Pods' }],
      },
    ],
    [
      'all pods, and some by name as well',
      rules({ resourceNames: ['web'] }, {}),
      { isAsked: true, needs: [] },
    ],
    [
      'pods with some labels',
      {
        matchConstraints: {
          resourceRules: [POD_RULE],
          objectSelector: { matchLabels: { a: 'b' } },
        },
      },
      { isAsked: true, needs: [{ path: at('objectSelector'), what: 'labels of Pods' }] },
    ],
    [
      'pods but for some names',
      {
        matchConstraints: {
          resourceRules: [POD_RULE],
          excludeResourceRules: [{ ...POD_RULE, resourceNames: ['web'] }],
        },
      },
      {
        isAsked: true,
        needs: [{ path: at('excludeResourceRules[0].resourceNames'), what: 'names of Pods' }],
      },
    ],
    [
      'pods, but not when they are created',
      {
        matchConstraints: {
          resourceRules: [POD_RULE],
          excludeResourceRules: [{ ...POD_RULE, operations: ['CREATE'] }],
        },
      },
      { isAsked: true, needs: [{ path: at('resourceRules[0]'), what: 'UPDATE of pods' }] },
    ],
    [
      'namespaces with some labels, which are looked up',
      {
        matchConstraints: {
          resourceRules: [POD_RULE],
          namespaceSelector: { matchLabels: { a: 'b' } },
        },
      },
      { isAsked: true, needs: [] },
    ],
  ])('%s', async (_, spec, expected) => {
    const policy = await compiledPolicy({ attestors: [keyAttestor('release')], ...spec })
    expect(reviewNeeds(policy)).toEqual(expected)
  })

  test('variants for controllers are not asked', async () => {
    const { policies } = await load(
      [
        policyDocument({
          matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
        }),
      ],
      { exceptions: ANY_REACH },
    )
    expect(policies.map((policy) => [policy.autogen, reviewNeeds(policy).isAsked])).toEqual([
      [undefined, true],
      ['defaults', false],
      ['cronjobs', false],
    ])
  })
})
