import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { describeApplied, loadAppliedWebhooks } from '#cli/commands/doctor/applied.ts'
import { checkCoverage } from '#cli/commands/doctor/coverage.ts'
import { checkIsLast } from '#cli/commands/doctor/later-webhooks.ts'
import { checkOrder } from '#cli/commands/doctor/order.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { IS_EXCUSED } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { isTwin } from '#shared/tools/webhook/verified-list/twin.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { DOCTOR_SAYS } from '#test/sentences/status.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { exempting } from '#test/shared/tools/webhook/verified-list/filter-setup.ts'
import {
  exception,
  matching,
  rule,
} from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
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

useDoctorProject()

/** What one check says of these applied webhooks, for the files as they are now. */
async function diagnose(check: typeof checkCoverage, applied: string): Promise<string> {
  const { deployment } = await loadDeployment(
    path.join(folder, 'countersign.yaml'),
    () => undefined,
  )
  const cluster = deployment.config.clusters[0]!
  const file = path.join(folder, 'applied')
  await writeFile(file, applied)
  // The policy set is compared only with hashes in URLs.
  const target = { cluster, hasUrlHashes: false, policySet: '' }
  return check(target, await loadAppliedWebhooks(file, deployment, cluster))
    .map(({ status, found }) => `${status}: ${found}`)
    .join('\n')
}

const setting = (text: string): Edit => ['  attestors:', `  ${text}\n$&`]
const condition = (name: string) =>
  setting(`matchConditions: [{ name: c, expression: "request.name != '${name}'" }]`)
const widgets = (more = ''): Edit => [
  / {4}resourceRules:\n.*/,
  `${more}    resourceRules: [{ apiGroups: [a.test], apiVersions: [v1], operations: [CREATE], resources: [widgets] }]`,
]
const SAME: Edit = ['', '']
const PINNING: Edit = ['mutateDigest: false', 'mutateDigest: true']
const ALL = 'ok: the webhooks cover all requests that the policies match'
const less = (text: string, phases = 'validating') =>
  `fail: the webhooks miss requests that the policies match: for "names" (${phases}) ${text}`
const lenient = (text: string) => `warn: for "names" (validating) ${text}`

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
      'more namespaces',
      envs('a'),
      envs('a, b'),
      less(`${DOCTOR_SAYS.requires('namespaceSelector', 'env')} (a)`),
    ],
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
      less('match condition "c" is out of date'),
    ],
    ['a removed match condition', condition('x'), SAME, less('match condition "c" is out of date')],
    [
      'other versions',
      widgets('    matchPolicy: Exact\n'),
      widgets(),
      less('matchPolicy is Exact'),
    ],
    ['pinning', SAME, PINNING, less('there is no webhook', 'mutating')],
    [
      'failing closed',
      setting('failurePolicy: Ignore'),
      SAME,
      lenient('failurePolicy is Ignore, so everything is admitted while the functions are down'),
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
      'a namespace left out by hand',
      [],
      [/( +)- kube-system\n/g, '$&$1- shop\n'],
      less(
        'namespaceSelector requires kubernetes.io/metadata.name notin (kube-node-lease,kube-system,shop)',
        'validating, mutating',
      ),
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
      'a validating webhook that calls mutate',
      [],
      ['ivpol/validate', 'ivpol/mutate'],
      less('there is no webhook'),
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

const turn = (isOn: boolean) =>
  writeFile(path.join(folder, 'countersign.yaml'), CONFIG + (isOn ? '    replacements: {}\n' : ''))

describe('under replacements', () => {
  const NAMESPACED: Edit = ['object.metadata.name', 'request.namespace']
  const UNASKED = /^warn: .*the verified list is not used/

  test.each<[string, [boolean, boolean], Edit, RegExp]>([
    ['current webhooks cover all', [true, true], SAME, /^ok/],
    ['webhooks from before the key get a warning', [false, true], SAME, UNASKED],
    ['so do those of an older policy', [true, true], ['"taken"', '"gone"'], UNASKED],
    [
      'a condition that the files lack fails',
      [true, false],
      SAME,
      /^fail.*not-listed" is out of date/,
    ],
  ])('%s', async (_, [before, after], change, expected) => {
    await Promise.all([edit(PINNING, NAMESPACED), turn(before)])
    const applied = await webhooks()
    await Promise.all([edit(PINNING, NAMESPACED, change), turn(after)])
    expect(await diagnose(checkCoverage, applied)).toMatch(expected)
    expect(await diagnose(checkOrder, applied)).not.toMatch(/^(fail|warn)/)
  })

  type Change = (twin: Webhook) => Webhook[]
  const OTHER_TWIN = /^warn: .*the twin is missing or changed/

  test.each<[string, Change, RegExp]>([
    ['is no gap', (twin) => [twin], /^ok/],
    ['is missed', () => [], OTHER_TWIN],
    [
      'is named if it gets fewer Pods',
      (twin) => [{ ...twin, objectSelector: { matchLabels: { a: 'b' } } }],
      OTHER_TWIN,
    ],
    [
      'is named if its condition differs',
      (twin) => [JSON.parse(JSON.stringify(twin).replace('vendor', 'other'))],
      OTHER_TWIN,
    ],
    [
      'is named if it fails closed',
      (twin) => [{ ...twin, failurePolicy: 'Fail' }],
      /^warn: .*the twin fails closed/,
    ],
  ])('the twin of a webhook that pins %s', async (_, change, expected) => {
    const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'names' }]
    const vendor = exempting(['vendor.test/*'], { policyRefs })
    await writeFile(path.join(folder, 'policies/vendor.yaml'), JSON.stringify(vendor))
    await Promise.all([edit(PINNING, NAMESPACED), turn(true)])
    const [pinning, ...others] = JSON.parse(await webhooks('-o', 'json')).items
    const changed = pinning.webhooks.flatMap((each: Webhook) =>
      isTwin(each) ? change(each) : each,
    )
    const items = [{ ...pinning, webhooks: changed }, ...others]
    expect(await diagnose(checkCoverage, JSON.stringify({ items }))).toMatch(expected)
  })

  const same: Change = (twin) => [twin]

  // biome-ignore format: one row per line
  test.each<[string, boolean, Change, RegExp]>([
    ['current webhooks cover all', true, same, /^ok/],
    ['webhooks from before the key get a warning', false, same, /^warn: .*the digest map is not used/],
    ['a webhook without its twin fails', true, () => [], /^fail: .*no twin gets the Pods/],
    ['a twin that fails closed is named', true, (twin) => [{ ...twin, failurePolicy: 'Fail' }], /^warn: .*no Pod that names a tag/],
  ])('under replacements.tags, %s', async (_, tags, change, expected) => {
    const write = (isOn: boolean) =>
      writeFile(path.join(folder, 'countersign.yaml'), `${CONFIG}    replacements: {tags: ${isOn}}\n`)
    await Promise.all([edit(PINNING, NAMESPACED, ['verifyDigest: false', 'verifyDigest: true']), write(tags)])
    const [pinning, ...others] = JSON.parse(await webhooks('-o', 'json')).items
    const changed = pinning.webhooks.flatMap((each: Webhook) => (isTwin(each) ? change(each) : each))
    await write(true)
    const items = [{ ...pinning, webhooks: changed }, ...others]
    expect(await diagnose(checkCoverage, JSON.stringify({ items }))).toMatch(expected)
  })

  test.each([
    ['vault', []],
    ['zzzz', [expect.stringMatching(`${SYNC_SAYS.staysUnpinned('inject.example.com', 'zzzz')}$`)]],
  ])(
    'a Pod webhook in the configuration %s is named only if it sorts later',
    async (name, expected) => {
      await Promise.all([edit(PINNING, NAMESPACED), turn(true)])
      const { deployment } = await loadDeployment(path.join(folder, 'countersign.yaml'), () => {})
      const cluster = deployment.config.clusters[0]!
      const { items } = JSON.parse(await webhooks('-o', 'json'))
      const [{ rules }] = items[0].webhooks
      const other = {
        ...items[0],
        metadata: { name },
        webhooks: [{ name: 'inject.example.com', rules }],
      }
      const applied = await describeApplied([...items, other], deployment, cluster)
      expect(checkIsLast({ cluster, applied }).map(({ found }) => found)).toEqual(expected)
    },
  )
})

describe('the check of coverage, for ValidatingPolicies under replacements', () => {
  const WEB = [rule("object.metadata.name != 'a'")]
  const TIMED = [rule('time.now().getHours() < 18')]
  const unchanged = (text: string) => text
  const EARLIER = /^warn: .*uses an outdated copy of the policies/
  const OUT_OF_DATE = /^fail: .*not-passing" is out of date/

  /** The files when the webhooks were applied and now. Undefined stands for `WEB` without replacements. */
  // biome-ignore format: one row per line
  test.each<[string, object[] | undefined, object[] | undefined, (text: string) => string, RegExp]>([
    ['no change', [...WEB, rule('true', matching({ resources: ['services'] }), 'q')], [...WEB, rule('true', matching({ resources: ['services'] }), 'q')], unchanged, /^ok/],
    ['a stricter policy', WEB, [rule('false')], unchanged, EARLIER],
    ['an added exception', WEB, [...WEB, exception('true')], unchanged, EARLIER],
    ['a policy that no longer qualifies', WEB, TIMED, unchanged, OUT_OF_DATE],
    ['replacements turned on', undefined, WEB, unchanged, /^warn: .*the verified list is not used/],
    ['replacements turned off', WEB, undefined, unchanged, OUT_OF_DATE],
    ['an upgrade from 0.6, whose copy starts otherwise', WEB, WEB, (text) => text.replace('? true : ![', `? true : !(${IS_EXCUSED} || [`), EARLIER],
    ['an edited copy of the policy', WEB, WEB, (text) => text.replace("!= 'a'", "!= 'b'"), OUT_OF_DATE],
    ['an edited test of the owner', WEB, [rule('false')], (text) => text.replace('.orValue(false))', '.orValue(true))'), OUT_OF_DATE],
  ])('%s', async (_, before, after, change, expected) => {
    const write = async (documents: object[] | undefined) => {
      const text = (documents ?? WEB).map((each) => JSON.stringify(each)).join('\n---\n')
      await writeFile(path.join(folder, 'policies/rules.yaml'), text)
      await turn(documents !== undefined)
    }
    await write(before)
    const applied = change(await webhooks('-o', 'json'))
    await write(after)
    expect(await diagnose(checkCoverage, applied)).toMatch(expected)
  })
})

describe('the check of order', () => {
  test.each<[string, (webhooks: object[]) => object[], RegExp]>([
    ['as generated', (all) => all, /^ok/],
    ['after the pin', (all) => all.toReversed(), /^fail.*after images are pinned.*out of order/],
    ['twice', (all) => [all[0]!, ...all], /^fail: the webhooks run "b" more than once$/],
  ])('sees MutatingPolicies run %s', async (_, change, expected) => {
    const mutations = ['b', 'shop/a', 'lab/a'].map((key) => JSON.stringify(tracing(key)))
    await writeFile(path.join(folder, 'policies/mutations.yaml'), mutations.join('\n---\n'))
    await edit(PINNING)
    const [mutating, validating] = JSON.parse(await webhooks('-o', 'json')).items
    const items = [{ ...mutating, webhooks: change(mutating.webhooks) }, validating]
    expect(await diagnose(checkOrder, JSON.stringify({ items }))).toMatch(expected)
  })
})
