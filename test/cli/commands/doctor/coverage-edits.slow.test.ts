import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import {
  CONFIG,
  constraint,
  type Edit,
  edit,
  envs,
  folder,
  useDoctorProject,
  webhooks,
} from '../doctor-setup.ts'
import {
  ALL,
  condition,
  diagnose,
  lenient,
  less,
  PINNING,
  SAME,
  setting,
  widgets,
} from './coverage-setup.ts'

useDoctorProject()

describe('the check of coverage', () => {
  // The policy when the webhooks were applied, and now.
  test.each<[string, Edit, Edit, string]>([
    ['values in another order', envs('a, b'), envs('b, a'), ALL],
    [
      'a selector spelt otherwise',
      envs('a'),
      constraint('namespaceSelector: { matchLabels: { env: a } }'),
      ALL,
    ],
    ['fewer operations', SAME, ['CREATE, UPDATE', 'CREATE'], ALL],
    ['a new match condition', SAME, condition('x'), ALL],
    ['matchPolicy, which changes nothing for Pods', constraint('matchPolicy: Exact'), SAME, ALL],
    [
      'more objects',
      constraint('objectSelector: { matchLabels: { app: a } }'),
      SAME,
      less('objectSelector requires app in (a)'),
    ],
    [
      'another operation',
      SAME,
      ['CREATE, UPDATE', 'CREATE, UPDATE, DELETE'],
      less('rules lack DELETE of v1/pods, DELETE of v1/pods/ephemeralcontainers'),
    ],
    [
      'a subresource',
      [', pods/ephemeralcontainers', ''],
      SAME,
      less('rules lack CREATE and UPDATE of v1/pods/ephemeralcontainers'),
    ],
    [
      'a changed match condition',
      condition('x'),
      condition('y'),
      less('match condition "autogen-c" is out of date'),
    ],
    [
      'a removed match condition',
      condition('x'),
      SAME,
      less('match condition "autogen-c" is out of date'),
    ],
    [
      'other versions',
      widgets('    matchPolicy: Exact\n'),
      widgets(),
      less('matchPolicy is Exact'),
    ],
    [
      'more time',
      SAME,
      setting('webhookConfiguration: { timeoutSeconds: 9 }'),
      lenient('timeoutSeconds is 8, not 9'),
    ],
    [
      'fewer namespaces',
      envs('a, b'),
      envs('a'),
      lenient('namespaceSelector lacks env in (a), so other namespaces are checked too'),
    ],
  ])('compares what the cluster sends after an edit: %s', async (_, before, now, expected) => {
    await edit(before)
    const applied = await webhooks()
    await edit(now)
    expect(await diagnose(checkCoverage, applied)).toBe(expected)
  })

  test.each([
    ['eks', less('namespaceSelector requires !control-plane')],
    ['aks', `${ALL}, in namespaces that meet the platform's terms: !control-plane`],
  ])('judges a term of AKS in a cluster on %s', async (platform, expected) => {
    const config = CONFIG.replace('    timeouts', `    platform: ${platform}\n$&`)
    await writeFile(path.join(folder, 'countersign.yaml'), config)
    await edit(SAME)
    const applied = JSON.parse(await webhooks('-o', 'json'))
    for (const { namespaceSelector } of applied.items.at(-1).webhooks)
      namespaceSelector.matchExpressions.push({ key: 'control-plane', operator: 'DoesNotExist' })
    expect(await diagnose(checkCoverage, JSON.stringify(applied))).toBe(expected)
  })

  test.each<[string, string[], Edit, string]>([
    ['no safe selectors', ['--no-safe-selectors'], SAME, ALL],
    ["Kyverno's names", ['--base-name', 'kyverno.svc', '--companion'], SAME, ALL],
    ['files of the API server', ['--flavour', 'static', '--kubernetes', '1.37'], SAME, ALL],
    [
      'defaults left out',
      [],
      [/^ +(failurePolicy|matchPolicy|objectSelector|scope):.*\n/gm, ''],
      ALL,
    ],
    [
      'lists that are null',
      [],
      [/objectSelector: \{\}/g, 'objectSelector: { matchExpressions: null }'],
      ALL,
    ],
    [
      'another scope',
      [],
      [/scope: .*/g, 'scope: Cluster'],
      less(
        'rules lack CREATE and UPDATE of v1/pods, CREATE and UPDATE of v1/pods/ephemeralcontainers',
        'validating, mutating',
      ),
    ],
    [
      'no reinvocation',
      [],
      [/^ +reinvocationPolicy:.*\n/m, ''],
      'warn: for "names" (mutating) reinvocationPolicy is Never, so images that later webhooks add are not pinned',
    ],
    [
      'no mutating configuration',
      [],
      ['kind: Mutating', 'kind: Other'],
      'warn: the file has no MutatingWebhookConfiguration',
    ],
  ])('compares a configuration with %s', async (_, flags, [from, to], expected) => {
    await edit(PINNING)
    const applied = (await webhooks(...flags)).replace(from, to)
    expect(await diagnose(checkCoverage, applied)).toBe(expected)
  })

  test.each([
    [[], ALL],
    [
      ['--no-safe-selectors'],
      less('namespaceSelector requires kubernetes.io/metadata.name in (shop)'),
    ],
  ])('compares a policy that newly selects kube-system, with %j', async (flags, expected) => {
    const selecting = (list: string) =>
      constraint(
        `namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: In, values: [${list}] }] }`,
      )
    await edit(selecting('shop'))
    const before = await webhooks(...flags)
    await edit(selecting('shop, kube-system'))
    expect(await diagnose(checkCoverage, before)).toBe(expected)
    expect(await diagnose(checkCoverage, await webhooks(...flags))).toBe(ALL)
  })
})
