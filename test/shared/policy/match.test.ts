import { describe, expect, test } from 'vitest'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { isNeedlesslyConverted, matchesConstraints } from '#shared/policy/match.ts'
import type { MatchConstraints, ResourceRule } from '#shared/policy/types.ts'
import { pod, review, withMetadata } from './review.ts'

function rule(changes: Partial<ResourceRule> = {}): ResourceRule {
  return {
    apiGroups: [''],
    apiVersions: ['v1'],
    operations: ['CREATE', 'UPDATE'],
    resources: ['pods'],
    ...changes,
  }
}

function constraints(changes: Partial<MatchConstraints> = {}): MatchConstraints {
  return { resourceRules: [rule()], excludeResourceRules: [], ...changes }
}

const DEPLOYMENTS = { group: 'apps', version: 'v1', resource: 'deployments' }
const NAMESPACES = { group: '', version: 'v1', resource: 'namespaces' }

describe('matchesConstraints', () => {
  test.each<{
    name: string
    rule: Partial<ResourceRule>
    request?: Partial<AdmissionRequest>
    is: boolean
  }>([
    { name: 'the rule as written', rule: {}, is: true },
    { name: 'another operation', rule: {}, request: { operation: 'DELETE' }, is: false },
    {
      name: 'every operation',
      rule: { operations: ['*'] },
      request: { operation: 'CONNECT' },
      is: true,
    },
    {
      name: 'another group',
      rule: {},
      request: { resource: { ...DEPLOYMENTS, resource: 'pods' } },
      is: false,
    },
    {
      name: 'every group',
      rule: { apiGroups: ['*'], resources: ['deployments'] },
      request: { resource: DEPLOYMENTS },
      is: true,
    },
    { name: 'another version', rule: { apiVersions: ['v2'] }, is: false },
    { name: 'every version', rule: { apiVersions: ['*'] }, is: true },
    { name: 'another resource', rule: { resources: ['services'] }, is: false },
    { name: 'one of several resources', rule: { resources: ['services', 'pods'] }, is: true },
    {
      name: 'pods is not a subresource of pods',
      rule: {},
      request: { subResource: 'ephemeralcontainers' },
      is: false,
    },
    {
      name: 'a subresource by name',
      rule: { resources: ['pods/ephemeralcontainers'] },
      request: { subResource: 'ephemeralcontainers' },
      is: true,
    },
    {
      name: 'a subresource rule is not the resource',
      rule: { resources: ['pods/ephemeralcontainers'] },
      is: false,
    },
    { name: 'every subresource of pods, and pods', rule: { resources: ['pods/*'] }, is: true },
    {
      name: 'every subresource of pods',
      rule: { resources: ['pods/*'] },
      request: { subResource: 'status' },
      is: true,
    },
    { name: 'a star is every resource', rule: { resources: ['*'] }, is: true },
    {
      name: 'a star is no subresource',
      rule: { resources: ['*'] },
      request: { subResource: 'status' },
      is: false,
    },
    {
      name: 'two stars are everything',
      rule: { resources: ['*/*'] },
      request: { subResource: 'status' },
      is: true,
    },
    {
      name: 'one subresource of everything',
      rule: { resources: ['*/scale'] },
      request: { subResource: 'scale' },
      is: true,
    },
    {
      name: 'not another subresource of everything',
      rule: { resources: ['*/scale'] },
      request: { subResource: 'status' },
      is: false,
    },
    { name: 'scope Namespaced takes a Pod', rule: { scope: 'Namespaced' }, is: true },
    { name: 'scope Cluster does not take a Pod', rule: { scope: 'Cluster' }, is: false },
    {
      name: 'scope Cluster takes what has no namespace',
      rule: { scope: 'Cluster' },
      request: { namespace: '' },
      is: true,
    },
    {
      name: 'scope Namespaced does not take what has no namespace',
      rule: { scope: 'Namespaced' },
      request: { namespace: '' },
      is: false,
    },
    {
      name: 'a Namespace is in scope Cluster',
      rule: { scope: 'Cluster', resources: ['namespaces'] },
      request: { resource: NAMESPACES, namespace: 'shop' },
      is: true,
    },
    {
      name: 'a Namespace is not in scope Namespaced',
      rule: { scope: 'Namespaced', resources: ['namespaces'] },
      request: { resource: NAMESPACES, namespace: 'shop' },
      is: false,
    },
    { name: 'scope * takes everything', rule: { scope: '*' }, is: true },
    { name: 'a listed name', rule: { resourceNames: ['db', 'web'] }, is: true },
    { name: 'a name that is not listed', rule: { resourceNames: ['db'] }, is: false },
    { name: 'a listed name is not a prefix', rule: { resourceNames: ['we'] }, is: false },
    { name: 'no listed names', rule: { resourceNames: [] }, is: true },
    {
      name: 'a listed name is no prefix of generateName',
      rule: { resourceNames: ['web'] },
      request: { name: '', object: withMetadata(pod('a'), { generateName: 'web-' }) },
      is: false,
    },
    {
      name: 'neither name nor generateName',
      rule: { resourceNames: ['web'] },
      request: { name: '', object: withMetadata(pod('a'), {}) },
      is: false,
    },
    {
      name: 'the resource the object was converted to counts',
      rule: { apiVersions: ['v1'] },
      request: { requestResource: { group: '', version: 'v0', resource: 'pods' } },
      is: true,
    },
    {
      name: 'the resource the object was converted from does not count',
      rule: { apiVersions: ['v0'] },
      request: { requestResource: { group: '', version: 'v0', resource: 'pods' } },
      is: false,
    },
  ])('$name: $is', ({ rule: changes, request, is }) => {
    expect(
      matchesConstraints(constraints({ resourceRules: [rule(changes)] }), review(request)),
    ).toBe(is)
  })

  test.each<{ name: string; changes: Partial<MatchConstraints>; is: boolean }>([
    {
      name: 'the second rule',
      changes: { resourceRules: [rule({ resources: ['services'] }), rule()] },
      is: true,
    },
    {
      name: 'an exclude rule outranks',
      changes: { excludeResourceRules: [rule({ resourceNames: ['web'] })] },
      is: false,
    },
    {
      name: 'an exclude rule about something else',
      changes: { excludeResourceRules: [rule({ resourceNames: ['db'] })] },
      is: true,
    },
    {
      name: 'an object selector that does not match',
      changes: { objectSelector: { matchLabels: { app: 'db' } } },
      is: false,
    },
    {
      name: 'an object selector that matches',
      changes: { objectSelector: { matchLabels: { app: 'web' } } },
      is: true,
    },
    {
      name: 'a namespace selector that does not match',
      changes: { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'prod' } } },
      is: false,
    },
    {
      name: 'a namespace selector that matches',
      changes: { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } } },
      is: true,
    },
  ])('$name: $is', ({ changes, is }) => {
    expect(matchesConstraints(constraints(changes), review())).toBe(is)
  })
})

describe('a request in one version that is sent in another', () => {
  const about = (version: string, changes: Partial<ResourceRule> = {}) =>
    rule({ apiGroups: ['*'], apiVersions: [version], resources: ['*'], ...changes })
  const autoscalers = (version: string) => ({
    group: 'autoscaling',
    version,
    resource: 'horizontalpodautoscalers',
  })
  const converted = (from: string, to: string) =>
    review({ requestResource: autoscalers(from), resource: autoscalers(to) })

  // biome-ignore format: one row per line
  test.each<[string, AdmissionRequest, Partial<MatchConstraints>, boolean]>([
    ['is left out by a rule for the first', converted('v2', 'v1'), { excludeResourceRules: [about('v2')] }, false],
    ['is left out by a rule for an equivalent one', converted('v1', 'v1'), { excludeResourceRules: [about('v2')] }, false],
    ['is not left out by a rule for one that is not served', converted('v1', 'v1'), { excludeResourceRules: [about('v2beta2')] }, true],
    ['is not left out for an equivalent one under Exact', converted('v1', 'v1'), { excludeResourceRules: [about('v2')], matchPolicy: 'Exact' }, true],
    ['does not match under Exact', converted('v2', 'v1'), { matchPolicy: 'Exact' }, false],
  ])('%s', (_, request, changes, is) => {
    const all = constraints({ resourceRules: [about('v1')], ...changes })
    expect(matchesConstraints(all, request)).toBe(is)
  })

  test.each([
    ['web', true],
    ['db', false],
  ])('is left to the webhook of a rule that names %s in the first: %s', (name, is) => {
    const resourceRules = [about('v2'), about('v1', { resourceNames: [name] })]
    expect(isNeedlesslyConverted(constraints({ resourceRules }), converted('v1', 'v2'))).toBe(is)
  })
})
