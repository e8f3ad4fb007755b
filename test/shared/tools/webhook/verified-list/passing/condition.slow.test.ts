import { describe, expect, test } from 'vitest'
import { createChain } from '#cli/emulators/apiserver/server.ts'
import { getName, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { mergePatch } from '#shared/tools/apiserver/merge/merge-patch.ts'
import { pastContext } from '#shared/tools/apiserver/server/stored.ts'
import { StatusError } from '#shared/tools/apiserver/status.ts'
import { readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { CURRENT_NAME } from '#shared/tools/webhook/verified-list/names.ts'
import { notPassingCondition } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { createPassingTest } from '#shared/tools/webhook/verified-list/passing/explain.ts'
import { findMaxItems } from '#shared/tools/webhook/verified-list/passing/items.ts'
import { findPassingHash } from '#shared/tools/webhook/verified-list/read.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { listingBinding, listingRole, ownedPod } from '../requests.ts'
import { type Settings, subjectOf } from '../setup.ts'
import { createFunctions, exception, excused, matching, named, PODS, rule } from './documents.ts'

const TIME = '2026-12-28T09:30:00Z'
const NOW = Date.parse(TIME)
const USER = { username: 'somebody', groups: ['system:nodes'] }

const role = (hash: string, now = NOW) => listingRole(hash, now, { resourceNames: [CURRENT_NAME] })
const current = (hash: string) => [role(hash), listingBinding()]

const GROUPS: Record<string, string> = { Pod: '', Job: 'batch' }

/** A creation, an update as `[object, oldObject]`, or a deletion as `[null, oldObject]`. */
type Change = JsonObject | readonly [JsonObject | null, JsonObject]

/**
 * Returns a function that says what the one webhook of these documents does with a request in the
 * model of the API server, and whether the functions admit it.
 */
async function start(documents: object[], settings: Settings = {}, getRbac = current) {
  const subject = await subjectOf(documents, settings)
  const { wanted } = await generateObjects(subject, 'token', undefined)
  const list = (await findVerifiedLists(subject)).passing[0]!
  const { cluster } = await createChain(getRbac(list.hash))
  const configurations = wanted.map((object) => ({ object }))
  const [hook, ...others] = readHooks(configurations, 'validate', cluster.minor)
  expect(others).toEqual([])
  const admits = createFunctions(subject, () => NOW)
  const reasons: string[] = []
  const context = {
    ...pastContext(cluster, NOW),
    report: ({ reason = '' }) => reasons.push(reason),
  }
  const send = async (change: Change) => {
    const [object = null, oldObject = null] = (Array.isArray(change) ? change : [change]).map(
      (each) => each && withMetadata(each, { creationTimestamp: TIME }),
    )
    const kind = stringAt(object ?? oldObject, 'kind')
    const group = GROUPS[kind] ?? 'apps'
    const resource = { group, version: 'v1', resource: `${kind.toLowerCase()}s` }
    const request = {
      operation: object ? (oldObject ? 'UPDATE' : 'CREATE') : 'DELETE',
      namespace: 'default',
      name: getName(object ?? oldObject),
      dryRun: false,
      object,
      oldObject,
      options: null,
    } as const
    const review = { ...request, uid: '1', kind: { group, version: 'v1', kind }, resource }
    const verdict = (await admits(list, { ...review, userInfo: USER })) ? 'admitted' : 'denied'
    try {
      const served = cluster.catalog.resource(resource, '')!
      const isSent = selectHook(hook!, { ...request, resource: served, user: USER }, context)
      return `${isSent ? 'sent' : 'skipped'}, ${verdict}`
    } catch (thrown) {
      if (thrown instanceof StatusError) return `refused, ${verdict}`
      throw thrown
    }
  }
  return { send, list, reasons }
}

const pod = (labels: object, metadata: object = {}) => ownedPod(undefined, { labels, ...metadata })
const workload = (kind: string, { metadata, spec }: JsonObject, own: object = {}): JsonObject => ({
  apiVersion: `${GROUPS[kind] ?? 'apps'}/v1`,
  kind,
  metadata: { ...objectAt(ownedPod(), 'metadata'), ...own },
  spec: {
    replicas: 1,
    template: { metadata: { labels: objectAt(metadata, 'labels') }, spec: spec! },
  },
})
const update = (object: JsonObject, patch: JsonObject) =>
  [mergePatch(object, patch), object] as const

/** This is true of `GOOD`, false of `BAD`, and an error for `BROKEN`. */
const IS_WEB = "object.metadata.labels['tier'] == 'web'"
const [GOOD, BAD, BROKEN] = [pod({ tier: 'web' }), pod({ tier: 'db' }), pod({ team: 'shop' })]
const WEB = rule(IS_WEB)
/** The functions evaluate this one for every update, since it reads the user. */
const BY_USER = rule(`${IS_WEB} || request.userInfo.username == 'installer'`)
const IN_SHOP = "object.metadata.labels.team == 'shop'"

const SKIPPED = 'skipped, admitted'
const DENIED = 'sent, denied'
const SENT = 'sent, admitted'
const REFUSED = 'refused, denied'

const HELD = mergePatch(BROKEN, { metadata: { finalizers: ['a', 'b'] } })
const RELABELLED = { metadata: { labels: { other: 'a' } } }
const JOBS = { ...PODS, apiGroups: ['batch'], resources: ['jobs'] }
const ALWAYS = matching({ operations: ['*'] })
const FOR_BOTH = { policyRefs: ['p', 'q'].map((name) => ({ kind: 'ValidatingPolicy', name })) }
const EARLIER = { expiresAt: '2026-12-28T09:29:59Z' }
const LATER = { expiresAt: '2026-12-28T09:30:01Z' }

const APPLIES = { applies: `!(${IN_SHOP})`, tier: 'object.metadata.labels.tier' }
const GUARDED = excused(
  APPLIES,
  ...["variables.tier != 'db'", "variables.tier != 'cache'"].map(
    (check) => `!variables.applies || ${check}`,
  ),
)
const inBank = (labels: object) => pod({ team: 'bank', ...labels })
const [EXISTING, OR_EXISTING] = [{ existingViolation: IN_SHOP }, ' || variables.existingViolation']
const TOLERANT = [`true${OR_EXISTING}`, `${IS_WEB}${OR_EXISTING}`]

describe('the condition', () => {
  // biome-ignore format: one row per line
  test.each<[string, object[], Change, string]>([
    ['a Pod that passes', [WEB], GOOD, SKIPPED],
    ['a Pod that fails', [WEB], BAD, DENIED],
    ['a Pod on which the policy ends in an error', [WEB], BROKEN, REFUSED],
    ['a Pod without an owner', [WEB], pod({ tier: 'web' }, { ownerReferences: [] }), SENT],
    ['a mirror Pod', [WEB], pod({}, { annotations: { 'kubernetes.io/config.mirror': 'a' } }), SENT],
    ['a Job that passes', [WEB], workload('Job', GOOD), SKIPPED],
    ['a ReplicaSet that passes only by its own labels', [WEB], workload('ReplicaSet', BAD, { labels: { tier: 'web' } }), DENIED],
    ["an operator's Deployment", [WEB], workload('Deployment', GOOD), SENT],
    ['a Pod that fails the second of two policies', [rule('true', {}, 'a'), WEB], BAD, DENIED],
    ['a Pod beside a policy for Jobs', [WEB, rule('object.spec.backoffLimit < 3', matching(JOBS), 'a')], GOOD, SKIPPED],
    ['a Pod beside a policy for Jobs that reads the time', [WEB, rule('time.now().getHours() < 25', matching(JOBS), 'a')], GOOD, SKIPPED],
    ['a Job beside that policy', [WEB, rule('time.now().getHours() > 25', matching(JOBS), 'a')], workload('Job', GOOD), DENIED],
    ['a Pod that is excluded by its name', [rule(IS_WEB, matching({}, { excludeResourceRules: [{ ...PODS, resourceNames: ['web'] }] }))], BROKEN, SKIPPED],
    ['a Pod that is not', [rule(IS_WEB, matching({}, { excludeResourceRules: [{ ...PODS, resourceNames: ['db'] }] }))], BAD, DENIED],
    ['a Pod whose match condition ends in an error', [rule('true', named('matchConditions', IS_WEB))], BROKEN, REFUSED],
    ['a Pod that a match condition leaves out', [rule(IS_WEB, named('matchConditions', `!(${IN_SHOP})`))], BROKEN, SKIPPED],
    ['a Pod for which a failing variable is not read', [rule(`${IN_SHOP} || variables.a`, named('variables', IS_WEB))], BROKEN, SKIPPED],
    ['a Pod for which it is read in no step of a loop', [rule('[].all(i, variables.a)', named('variables', IS_WEB))], BROKEN, SKIPPED],
    ['a Pod that fails before a failing variable is read', [rule('', { ...named('variables', IS_WEB), validations: [{ expression: 'has(object.metadata.labels.tier)' }, { expression: 'variables.a' }] })], BROKEN, DENIED],
    ['the same in one validation', [rule('has(object.metadata.labels.tier) && variables.a', named('variables', IS_WEB))], BROKEN, DENIED],
    ['a Pod whose audit annotation ends in an error', [rule('true', { auditAnnotations: [{ key: 'k', valueExpression: 'string(object.metadata.labels.tier)' }] })], BROKEN, REFUSED],
    ['a Pod under flatten', [rule("dyn([object.metadata.labels.tier].flatten()) == ['web'] && dyn([object.spec.containers].flatten()).map(c, c.name) == object.spec.containers.map(c, c.name)")], GOOD, SKIPPED],

    ['a Pod that a migrated rule is not for, and that lacks a field of its checks', [rule('', GUARDED)], BROKEN, SKIPPED],
    ['a Pod that the rule is for, and that lacks that field', [rule('', GUARDED)], inBank({}), REFUSED],
    ['a Pod that fails its last check', [rule('', GUARDED)], inBank({ tier: 'cache' }), DENIED],
    ['a Pod that passes its checks, although its conditions end in an error', [rule('', GUARDED)], GOOD, SKIPPED],
    ['a Pod that the rule is not for, whose audit annotation ends in an error', [rule('', { ...GUARDED, auditAnnotations: [{ key: 'k', valueExpression: 'string(variables.tier)' }] })], BROKEN, REFUSED],
    ['an existing violation', [rule('', excused(EXISTING, ...TOLERANT))], BROKEN, SKIPPED],
    ['a new violation', [rule('', excused(EXISTING, ...TOLERANT))], inBank({ tier: 'db' }), DENIED],
    ['an existing violation that an earlier validation does not excuse', [rule('', excused(EXISTING, 'false', ...TOLERANT))], BROKEN, DENIED],
    ['an existing violation that a later validation does not excuse', [rule('', excused(EXISTING, ...TOLERANT, 'false'))], BROKEN, DENIED],
    ['an existing violation that excuses only a part of each validation', [rule('', excused(EXISTING, ...TOLERANT.map((each) => `false && (${each})`)))], BROKEN, DENIED],

    ['an exempt Pod', [WEB, exception(IN_SHOP)], BROKEN, SKIPPED],
    ['a passing Pod whose exception ends in an error', [WEB, exception(IN_SHOP)], GOOD, DENIED],
    ['the same where another exception applies', [WEB, exception(IN_SHOP), exception(IS_WEB, {}, 'p', 'other')], GOOD, SKIPPED],
    ['a passing Job whose exception ends in an error', [WEB, exception(IN_SHOP)], workload('Job', GOOD), SKIPPED],
    ['a failing one', [WEB, exception(IN_SHOP)], workload('Job', BAD), DENIED],
    ['a Job that is exempt by its template', [WEB, exception(IN_SHOP)], workload('Job', BROKEN), SKIPPED],
    ["a Job that is exempt by its template's spec", [WEB, exception("object.spec.containers[0].name == 'c0'")], workload('Job', BROKEN), SKIPPED],
    ['a Job that is exempt by the names of its Pods', [WEB, exception("object.metadata.generateName == 'web-'")], workload('Job', BROKEN), SKIPPED],
    ['a Pod whose exception has only values', [WEB, exception('true', { allowedValues: ['a'] })], BAD, DENIED],
    ['a Pod whose exception ends in a second', [WEB, exception(IN_SHOP, LATER)], BROKEN, SKIPPED],
    ['a Pod whose exception has ended', [WEB, exception('true', EARLIER)], BAD, DENIED],
    ['a Pod whose ended exception would end in an error', [WEB, exception(IN_SHOP, EARLIER)], GOOD, SKIPPED],
    ['a Pod in the second in which its exception ends', [WEB, exception(IN_SHOP, { expiresAt: TIME })], BROKEN, SENT],
    ['a Job whose exception ends in a second', [WEB, exception(IN_SHOP, LATER)], workload('Job', BROKEN), SKIPPED],
    ['a Job whose exception has ended', [WEB, exception('true', EARLIER)], workload('Job', BAD), DENIED],
    ['a failing Pod whose negated exception ends in an error', [WEB, exception(`!(${IN_SHOP})`)], BAD, DENIED],
    ['a passing one', [WEB, exception(`!(${IN_SHOP})`)], GOOD, DENIED],
    ['a failing Job under that exception', [WEB, exception(`!(${IN_SHOP})`)], workload('Job', BAD), DENIED],
    ['a passing Pod whose exception for values ends in an error', [WEB, exception(IN_SHOP, { allowedValues: ['a'] })], GOOD, DENIED],
    ['a passing Pod to which it applies', [WEB, exception(IS_WEB, { allowedValues: ['a'] })], GOOD, SKIPPED],
    ['a Pod that one exception exempts from two policies', [WEB, rule('false', {}, 'q'), exception(IN_SHOP, FOR_BOTH)], BROKEN, SKIPPED],
    ['the same beside a third that it fails', [WEB, rule('false', {}, 'q'), rule('false', {}, 'r'), exception(IN_SHOP, FOR_BOTH), exception('false', {}, 'r')], BROKEN, DENIED],
    ['a Job whose template is exempt, under a policy that lists Jobs', [WEB, rule('false', matching(JOBS), 'q'), exception("object.metadata.?labels.?team.orValue('') == 'shop'", FOR_BOTH)], workload('Job', BROKEN), DENIED],
    ["a Pod whose exception has loop variables with the condition's names", [WEB, exception("[true].all(inDoubt, [{}].all(view, object.metadata.labels.team == 'shop'))")], BAD, DENIED],
    ["a Job whose policy has one", [rule(`[1].all(podOrTemplate, ${IS_WEB})`)], workload('Job', GOOD), SKIPPED],
    ["a Job whose policy reads its own name and its template", [rule(`${IS_WEB} && object.kind == 'Job'`)], workload('Job', GOOD), SKIPPED],
    ["a Job whose policy compares the template with the old one", [rule(`oldObject.metadata.labels.tier == 'db' || ${IS_WEB}`)], update(workload('Job', BAD), { spec: { replicas: 2 } }), SKIPPED],
    ['an update under an exception that ends', [BY_USER, exception(IN_SHOP, LATER)], update(BROKEN, RELABELLED), SENT],

    ["an update that leaves the policy's fields alone", [WEB], update(BROKEN, RELABELLED), SKIPPED],
    ['an update that makes a Pod pass', [WEB], update(BAD, { metadata: { labels: { tier: 'web' } } }), SKIPPED],
    ['an update that makes it fail', [WEB], update(GOOD, { metadata: { labels: { tier: 'db' } } }), DENIED],
    ['an update that ends its exemption', [WEB, exception(IN_SHOP)], update(pod({ team: 'shop', tier: 'db' }), { metadata: { labels: { team: 'bank' } } }), DENIED],
    ['an update that brings it under a selector', [rule(IS_WEB, matching({}, { objectSelector: { matchLabels: { other: 'a' } } }))], update(BAD, RELABELLED), DENIED],
    ["an update beside the policy's field", [rule('object.spec.securityContext.runAsUser > 0')], update(GOOD, { spec: { securityContext: { fsGroup: 1 } } }), SENT],
    ['an update under a policy for updates alone', [rule(IS_WEB, matching({ operations: ['UPDATE'] }))], update(BAD, RELABELLED), DENIED],
    ['an update of a violator under a policy that reads the user', [BY_USER], update(BAD, RELABELLED), DENIED],
    ['an update that changes nothing', [BY_USER], update(BROKEN, {}), SKIPPED],
    ['an update that removes a finalizer', [BY_USER], update(HELD, { metadata: { finalizers: ['a'] } }), SKIPPED],
    ['an update that also changes a label', [BY_USER], update(HELD, { metadata: { finalizers: ['a'], labels: { other: 'a' } } }), DENIED],
    ['a ReplicaSet that grows', [WEB], update(workload('ReplicaSet', BROKEN), { spec: { replicas: 2 } }), SKIPPED],
    ['a ReplicaSet that shrinks under a policy that reads the user', [BY_USER], update(workload('ReplicaSet', BROKEN), { spec: { replicas: 0 } }), SENT],

    ['a deletion that passes', [rule('oldObject.metadata.labels.tier == "web"', matching({ operations: ['DELETE'] }))], [null, GOOD], SKIPPED],
    ['a deletion that fails', [rule('oldObject.metadata.labels.tier == "web"', matching({ operations: ['DELETE'] }))], [null, BAD], DENIED],
    ['a deletion under a policy that reads the object', [rule(IS_WEB, ALWAYS)], [null, GOOD], DENIED],
    ['the same through a variable', [rule('variables.a.tier == "web"', { ...ALWAYS, ...named('variables', "request.object['metadata'].labels") })], [null, GOOD], DENIED],
    ['the same with an exception', [rule(IS_WEB, ALWAYS), exception('true')], [null, GOOD], SKIPPED],
    ['a creation under that policy', [rule(IS_WEB, ALWAYS)], GOOD, SKIPPED],
    ['a deletion under a policy that tests the operation first', [rule(`variables.a || ${IS_WEB}`, { ...ALWAYS, ...named('variables', "!(request.operation in ['CREATE', 'UPDATE'])") })], [null, BAD], SKIPPED],
    ['a deletion under a policy that tests the object first', [rule(`!has(object.spec) || ${IS_WEB}`, ALWAYS)], [null, BAD], SKIPPED],
    ['a deletion under a policy that turns to the old object', [rule("(object == null ? oldObject : object).metadata.labels.tier == 'web'", ALWAYS)], [null, GOOD], SKIPPED],
    ['a deletion beside a policy for creations', [WEB, rule('true', matching({ operations: ['DELETE'] }), 'a')], [null, BAD], SKIPPED],
    ['a deletion beside a policy for creations with an exception', [WEB, exception(IN_SHOP), rule('true', matching({ operations: ['DELETE'] }), 'a')], [null, BAD], SKIPPED],
    ['the deletion of a Job whose exception reads the object', [rule('true', matching({ operations: ['*'] })), exception(IN_SHOP)], [null, workload('Job', BAD)], SKIPPED],
  ])('on %s', async (_, documents, change, outcome) => {
    expect(await (await start(documents)).send(change)).toBe(outcome)
  })

  // biome-ignore format: one row per line
  test.each<[string, (hash: string) => JsonObject[], string[]]>([
    ['has no binding', (hash) => [role(hash)], [SENT, SENT, DENIED]],
    ['has the entry of other policies', () => current('0'), [SENT, SENT, DENIED]],
    ['has expired', (hash) => [role(hash, 0), listingBinding()], [SENT, SKIPPED, DENIED]],
  ])('skips no creation, and refuses none, if the list %s', async (_, getRbac, outcomes) => {
    const { send } = await start([WEB], {}, getRbac)
    expect([await send(GOOD), await send(update(GOOD, RELABELLED)), await send(BROKEN)]).toEqual(outcomes)
  })

  test.each([
    [[], DENIED],
    [['default/p-e'], SKIPPED],
  ])("repeats only the cluster's exceptions: %j", async (exceptions, outcome) => {
    const { send } = await start([WEB, exception('true')], { cluster: { exceptions } })
    expect(await send(BAD)).toBe(outcome)
  })

  test.each([
    [1, /^\/\/ Countersign evaluates the ValidatingPolicy policy-0 here\..* deploy and sync\.\n/],
    [
      60,
      /^\/\/ Countersign .* ValidatingPolicies policy-0, policy-1, .* and \d+ more here\..* sync\.\n/,
    ],
  ])('starts with advice that fits into an Event, for %i policies', async (length, comment) => {
    const { list } = await start(
      Array.from({ length }, (_, at) => rule(IS_WEB, {}, `policy-${at}`)),
    )
    expect(notPassingCondition(list).expression.slice(0, 800)).toMatch(comment)
    expect(findPassingHash(notPassingCondition(list))).toBe(list.hash)
  })

  test.each([
    ['cannot fail', "object.metadata.?labels.?team.orValue('') == 'only-once'", {}],
    ['can fail', "object.metadata.labels.team == 'only-once'", {}],
    ['ends', "object.metadata.labels.team == 'only-once'", LATER],
  ])(
    'has each validation once, and an exception of two policies that %s',
    async (_, text, spec) => {
      const { list } = await start([
        WEB,
        rule('false', {}, 'q'),
        exception(text, { ...FOR_BOTH, ...spec }),
      ])
      expect(notPassingCondition(list).expression.match(/only-once|'web'/g)).toEqual([
        'only-once',
        "'web'",
      ])
    },
  )

  test('is explained in the trace', async () => {
    const { send, reasons } = await start([WEB])
    await send(GOOD)
    expect(reasons).toEqual([expect.stringContaining('a controller owns the object')])
  })
})

describe("an exception's condition gives what the functions find", () => {
  const values = { text: 'a', whole: 1, half: 0.5, yes: true, none: null, list: [1], map: { a: 1 } }
  const [FAILING, PASSING] = [rule('object.spec.missing == 1'), rule('true')]
  const OPERANDS = Object.values(values)

  // biome-ignore format: one row per line
  testVariants([
    'A < B', 'A >= B', "A > '2026'", 'A <= 0.75', 'A + B == A + B', 'size(A) + size(B) > 0',
    'A + 9223372036854775807 > 0', 'A + 0.5 > 0.0', 'A in B', 'A.a == 1', 'has(A.a)',
    'A.?a.?b.hasValue()', 'A[0] == 1', 'A.exists(i, i.a == B)', '!A', 'A.startsWith(B)',
  ], oneIn(4))('for each type in %s', async (written) => {
    // A comparison of two unknown fields is not copied, so known ones get the values of each type.
    const condition = written.replaceAll('A', 'object.spec.hostname').replaceAll('B', 'object.spec.subdomain')
    const pods = OPERANDS.flatMap((a) =>
      (written.includes('B') ? OPERANDS : [0]).map((b) => ownedPod({ containers: [], hostname: a, subdomain: b })),
    )
    const outcomes = new Set<string>()
    for (const policy of [FAILING, PASSING]) {
      const { send } = await start([policy, exception(condition)])
      for (const each of pods) outcomes.add(await send(each)).add(await send(workload('Job', each)))
    }
    expect([SKIPPED, DENIED, REFUSED]).toEqual(expect.arrayContaining([...outcomes]))
    expect(outcomes).toContain(SKIPPED)
  })
})

describe('the cost limit is not reached by', () => {
  const times = <T>(count: number, make: (at: number) => T) =>
    Array.from({ length: count }, (_, at) => make(at))
  const container = (members: object) => ({ containers: [{ name: 'a', image: 'a', ...members }] })
  const text = (items: number) => 'a'.repeat(100 * items - 1)
  const PATTERN = `'^(${times(40, (at) => `forbidden-${at}`).join('|')})$'`

  // biome-ignore format: one row per line
  test.each<[string, string, (items: number) => JsonObject]>([
    ['pairs of containers', 'object.spec.containers.all(a, object.spec.containers.exists_one(b, a.name == b.name))', (items) => ownedPod({ containers: times(items, (at) => ({ name: `c${at}` })) })],
    ["pairs of one container's ports", 'object.spec.containers.all(c, c.ports.all(a, c.ports.exists_one(b, a == b)))', (items) => ownedPod(container({ ports: times(items - 1, (containerPort) => ({ containerPort })) }))],
    ['one long value', `object.spec.containers.all(c, c.env.all(e, !e.value.matches(${PATTERN})))`, (items) => ownedPod(container({ env: [{ name: 'a', value: 'a'.repeat(100 * (items - 1) - 1) }] }))],
    ['many annotations', `object.metadata.annotations.all(k, !object.metadata.annotations[k].matches(${PATTERN}))`, (items) => ownedPod(undefined, { annotations: Object.fromEntries(times(items, (at) => [`k${at}`, 'a'.repeat(99)])) })],
    ['long images', `object.spec.containers.all(c, !c.image.matches(${PATTERN}))`, (items) => ownedPod({ containers: times(items, (at) => ({ name: `c${at}`, image: 'a'.repeat(99) })) })],
    ["a hook's script", `object.spec.containers.all(c, c.lifecycle.postStart.exec.command.all(a, !a.matches(${PATTERN})))`, (items) => ownedPod(container({ lifecycle: { postStart: { exec: { command: [text(items - 1)] } } } }))],
    ["a probe's headers", `object.spec.containers.all(c, c.?livenessProbe.?httpGet.?httpHeaders.orValue([]).all(h, !h.value.matches(${PATTERN})))`, (items) => ownedPod(container({ livenessProbe: { httpGet: { httpHeaders: times(items - 1, () => ({ value: text(1) })) } } }))],
    ['a field that no Pod has yet', `!object.spec.later['a-b'].matches(${PATTERN})`, (items) => ownedPod({ later: { 'a-b': text(items + 1) } })],
    ['a field that is chosen in a loop', `['a', 'b'].all(k, !object.spec.later[k].matches(${PATTERN}))`, (items) => ownedPod({ later: { a: text(items - 1), b: '' } })],
    ['values that were collected', `object.spec.containers.map(c, {'dir': c.workingDir}).all(m, !m.dir.matches(${PATTERN}))`, (items) => ownedPod(container({ workingDir: text(items) }))],
    ['arguments that were joined', `object.spec.containers.all(c, !c.args.join(' ').matches(${PATTERN}))`, (items) => ownedPod(container({ args: [text(items - 1)] }))],
    ['the pieces of a text', "object.spec.containers.all(c, c.workingDir.split('a').all(p, !p.matches('^(root|home)$')))", (items) => ownedPod(container({ workingDir: text(items) }))],
    ['pairs of long names', 'object.spec.containers.all(a, object.spec.containers.exists_one(b, a.name == b.name))', (items) => ownedPod({ containers: times(items, (at) => ({ name: `${at}`.padStart(63, 'c') })) })],
  ])('%s', async (_, expression, createPod) => {
    const { send, list } = await start([rule(expression)])
    const maxItems = findMaxItems(list.members.map(({ copy }) => copy))
    expect(await send(createPod(maxItems))).toBe(SKIPPED)
    expect(await send(createPod(maxItems + 1))).toBe(SENT)
    expect(createPassingTest(list)(createPod(maxItems + 1), USER, NOW)).toEqual([{ kind: 'too-large', maxItems }])
  })

  test.each(['Pod', 'Job'])('an exception that searches the labels of a %s', async (kind) => {
    const search = `object.metadata.labels.exists(k, k.matches(${PATTERN}))`
    const { send, list } = await start([rule('true'), exception(search, LATER)])
    const create = (items: number) => {
      const labelled = pod(Object.fromEntries(times(items, (at) => [`${at}`.padEnd(99, 'k'), 'a'])))
      return kind === 'Pod' ? labelled : workload(kind, labelled)
    }
    const maxItems = findMaxItems(list.members.map(({ copy }) => copy))
    expect([await send(create(maxItems)), await send(create(maxItems + 1))]).toEqual([
      SKIPPED,
      SENT,
    ])
  })

  const NO_SECRETS = `.spec.containers.all(c, c.args.all(a, !a.matches(${PATTERN})))`
  const withArgs = (args: string[]) => ownedPod(container({ args }))

  // biome-ignore format: one row per line
  test.each<[string, object[], Change, string]>([
    ['counting very many arguments', [rule("object.spec.containers.all(c, c.args.all(a, a.startsWith('a')))")], withArgs(times(60_000, () => 'a')), SENT],
    ['an old object that is large', [rule(`oldObject${NO_SECRETS}`, matching({ operations: ['UPDATE'] }))], [withArgs([]), withArgs([text(600)])], SENT],
    ['a large part that no policy reads', [WEB], mergePatch(GOOD, { spec: container({ args: [text(5000)] }) }), SKIPPED],
    ['an exempt Pod of which a policy expects another type', [rule("object.spec.containers.image.startsWith('a')"), exception('true')], GOOD, SKIPPED],
  ])('%s', async (_, documents, change, outcome) => {
    expect(await (await start(documents)).send(change)).toBe(outcome)
  })
})

test.each<[string, JsonObject, string[]]>([
  ['a Pod that passes', GOOD, []],
  ['a Pod that fails', BAD, ['not-passed p']],
  ['a Pod on which the policy ends in an error', BROKEN, ['not-passed p']],
  ['a Pod without an owner', pod({ tier: 'web' }, { ownerReferences: [] }), ['not-owned']],
  ['a Job under a policy that reads the time', workload('Job', GOOD), ['obstacle timed']],
])('an audit learns what stops %s', async (_, object, expected) => {
  const { list } = await start([WEB, rule('time.now().getHours() < 25', matching(JOBS), 'timed')])
  const found = createPassingTest(list)(object, USER, NOW)
  expect(
    found.map((each) => ('policy' in each ? `${each.kind} ${each.policy.name}` : each.kind)),
  ).toEqual(expected)
})

// biome-ignore format: one row per line
test.each<[string, string, Change, string]>([
  ['exempts a Pod in one of its namespaces', "request.namespace in ['lab', 'default']", BAD, SKIPPED],
  ['exempts none in another', "request.namespace in ['lab', 'bank']", BAD, DENIED],
  ['leaves its error to the functions in its namespace', "oldObject.metadata.namespace == 'default'", GOOD, DENIED],
  ['holds up no Pod by its error in another', "oldObject.metadata.namespace == 'lab'", GOOD, SKIPPED],
])('a central exception %s', async (_, expression, change, outcome) => {
  const central = { ...exception(expression), metadata: { name: 'e', namespace: 'governance' } }
  const { send } = await start([WEB, central], { config: { exceptions: { central: 'governance' } } })
  expect(await send(change)).toBe(outcome)
})
