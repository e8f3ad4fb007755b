import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { NEWEST_MINOR } from '#shared/cel/compile/profiles.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { matchesConstraints } from '#shared/policy/match.ts'
import { type ConditionsResult, matchConditions } from '#shared/policy/match-conditions.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '#shared/policy/prepare.ts'
import { createView } from '#shared/policy/request-view.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { generateCompanionPolicies } from '#shared/tools/webhook/companion/generate.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { generateWebhooks, listNeededWebhooks } from '#shared/tools/webhook/generate.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import type { Webhook, WebhookOptions, WebhookPhase } from '#shared/tools/webhook/types.ts'
import { scale } from '#test/runner/random.ts'
import { type Asked, callOf, type Form, formFor, namespaceLabels, reviewOf } from './api-server.ts'
import {
  asked,
  askedOf,
  BASE,
  converted,
  documents,
  FORMS,
  options,
  spec,
} from './coverage-draw.ts'
import { type PolicyText, policyDocument } from './policies.ts'

/** Loads the valid documents. Some are rejected because they can never match. */
async function loaded(texts: readonly PolicyText[]): Promise<CompiledPolicy[]> {
  const found: CompiledPolicy[] = []
  for (const [index, document] of texts.entries()) {
    // Absent members are absent in JSON, too.
    const text = JSON.stringify(policyDocument(document))
    const { policies } = await loadPolicies([{ name: `${index}.yaml`, text }])
    found.push(...policies)
  }
  return found
}

/** For a policy on its own: the form in which it is sent a request, and whether it then matches. */
async function wanted(policies: readonly CompiledPolicy[], one: Asked) {
  const [first] = policies
  if (first === undefined) throw new TypeError('no policy')
  const { matchPolicy = 'Equivalent' } = first.matchConstraints
  const rules = policies.flatMap(({ matchConstraints }) => matchConstraints.resourceRules)
  const form = formFor({ resourceRules: rules, matchPolicy }, one)
  if (form === undefined) return { form, matched: [] }
  return { form, matched: await matching(policies, one, form) }
}

const prepared = new WeakMap<CompiledPolicy, PreparedPolicy>()

/** The policies and variants that the engine applies to a request that is sent like this. */
async function matching(policies: readonly CompiledPolicy[], one: Asked, form: Form) {
  const request = reviewOf(one, form)
  const found: { policy: CompiledPolicy; status: ConditionsResult['status'] }[] = []
  for (const policy of policies) {
    if (policy.namespace !== undefined && policy.namespace !== request.namespace) continue
    if (!matchesConstraints(policy.matchConstraints, request)) continue
    const subject = createView(request)
    const object = { metadata: { name: one.namespace, labels: namespaceLabels(one) } }
    if (subject.namespace.state.status === 'unasked') {
      subject.namespace.state = { status: 'known', object }
    }
    const ready = prepared.get(policy) ?? preparePolicy(policy, await loadRuntime(policy))
    prepared.set(policy, ready)
    found.push({ policy, status: matchConditions(ready, subject).status })
  }
  return found
}

/** The names in the path of a webhook are of this policy's kind, and its own is among them. */
function names(
  { clientConfig }: Webhook,
  phase: WebhookPhase,
  { name, namespace }: CompiledPolicy,
) {
  const path = (clientConfig.url ?? '').slice(BASE.length)
  const [, route, verb, ...rest] = path.split('/')
  return (
    verb === phase &&
    route === (namespace === undefined ? 'ivpol' : 'nivpol') &&
    rest.includes(name)
  )
}

async function check(
  policies: readonly CompiledPolicy[],
  webhooks: readonly Webhook[],
  phase: WebhookPhase,
  one: Asked,
) {
  const calls = webhooks.map((webhook) => callOf(webhook, one))
  const keys = new Set(policies.map(policyKey))
  for (const key of keys) {
    const forms = policies.filter((policy) => policyKey(policy) === key)
    const [policy] = forms
    if (policy === undefined || policy.mode === 'JSON') continue
    if (phase === 'mutate' && (!policy.mutateDigest || one.operation === 'DELETE')) continue
    if (policy.namespace !== undefined && policy.namespace !== one.namespace) continue
    const naming = webhooks.flatMap((webhook, index) => {
      const call = calls[index]
      return names(webhook, phase, policy) && call !== undefined && call !== 'not called'
        ? [{ webhook, call }]
        : []
    })
    const evaluated: { webhook: Webhook; form: Form }[] = []
    for (const { webhook, call } of naming) {
      if (call === 'refused') continue
      if ((await matching(forms, one, call.sent)).some(({ status }) => status !== 'unmatched')) {
        evaluated.push({ webhook, form: call.sent })
      }
    }
    const about = `${key} of ${phase}`
    expect(evaluated.length, `${about}: evaluated once`).toBeLessThanOrEqual(1)
    for (const { webhook } of naming) {
      const isTrial = !policy.validationActions.includes('Deny')
      expect(webhook.failurePolicy, about).toBe(isTrial ? 'Ignore' : policy.failurePolicy)
    }
    const alone = await wanted(forms, one)
    if (one.namespace === 'kube-system') {
      expect(
        calls.every((call) => call === 'not called'),
        `${about}: left out`,
      ).toBe(true)
      continue
    }
    const isApplied = alone.matched.some(({ status }) => status === 'matched')
    const isFailing = alone.matched.some(({ status }) => status === 'error')
    const isRefused = naming.some(({ call }) => call === 'refused')
    if (isApplied) {
      expect(isRefused || evaluated.length === 1, `${about}: a miss`).toBe(true)
      if (!isRefused)
        expect(evaluated[0]?.form, about).toMatchObject({ version: alone.form?.version })
    }
    // A fail-closed policy is evaluated, or the API server rejects the request itself.
    if (isFailing) expect(isRefused || evaluated.length === 1, `${about}: open`).toBe(true)
    // The API server refuses nothing that the function would have admitted.
    const mayRefuse = isFailing && policy.validationActions.includes('Deny')
    // The API server cannot apply namespace conditions when another one fails. A note warns of it.
    const isBlind = policy.matchConditions.some(({ expression }) =>
      expression.source.includes('namespaceObject'),
    )
    if (isRefused && !isBlind) expect(mayRefuse, `${about}: locked out`).toBe(true)
  }
}

async function checkAll(texts: readonly object[], how: WebhookOptions, requests: readonly Asked[]) {
  const policies = await loaded(texts as PolicyText[])
  const { mutating, validating, errors } = await generateWebhooks(policies, how)
  const others = errors.filter(
    ({ message }) => !message.startsWith('its rules match no namespaced'),
  )
  expect(others).toEqual([])
  for (const one of requests) {
    if (how.excludeBootstrap && one.resource === 'nodes') continue
    await check(policies, mutating.webhooks, 'mutate', one)
    await check(policies, validating.webhooks, 'validate', one)
  }
}

describe('the webhooks of any set of policies', () => {
  test('a policy is asked about whatever it is about, once, in the form that it wants, and never in a namespace that is left out', async () => {
    await fc.assert(
      fc.property(documents, options, fc.array(asked, { minLength: 20, maxLength: 20 }), checkAll),
      { numRuns: scale(60, 20) },
    )
    await fc.assert(
      fc.property(
        converted,
        options,
        fc.array(askedOf(FORMS), { minLength: 20, maxLength: 20 }),
        checkAll,
      ),
      { numRuns: scale(60, 20) },
    )
  }, 600_000)

  test('the companion never refuses what the mutate phase itself wrote', async () => {
    await fc.assert(
      fc.property(
        documents,
        options,
        fc.array(asked, { minLength: 20, maxLength: 20 }),
        async (texts, how, requests) => {
          const { mutating } = await generateWebhooks(await loaded(texts as PolicyText[]), how)
          const { objects, errors } = await generateCompanionPolicies(mutating, how)
          expect(errors).toEqual([])
          const refusing = objects.flatMap((object) =>
            object.kind === 'ValidatingAdmissionPolicy' && object.spec.failurePolicy === 'Fail'
              ? [object.spec.matchConstraints]
              : [],
          )
          for (const one of requests) {
            if (!refusing.some((constraints) => formFor(constraints, one))) continue
            expect(one).toMatchObject({ operation: 'UPDATE', subResource: '' })
            const calls = mutating.webhooks.map((webhook) => callOf(webhook, one))
            expect(calls.every((call) => call === 'not called')).toBe(true)
          }
        },
      ),
      { numRuns: scale(80, 30) },
    )
  }, 600_000)

  test('what is written is the same to the byte for any order, and within every bound', async () => {
    await fc.assert(
      fc.property(
        documents,
        options,
        fc.iterator(fc.nat(), { minLength: Number.POSITIVE_INFINITY }),
        async (texts, how, order) => {
          const policies = await loaded(texts as PolicyText[])
          const shuffled = policies
            .map((policy) => ({ policy, at: order.next().value! }))
            .sort((a, b) => a.at - b.at)
            .map(({ policy }) => policy)
          const [once, again] = [
            await generateWebhooks(policies, how),
            await generateWebhooks(shuffled, how),
          ]
          expect(JSON.stringify(again)).toBe(JSON.stringify(once))
          for (const { webhooks } of [once.mutating, once.validating]) {
            expect(new Set(webhooks.map(({ name }) => name)).size).toBe(webhooks.length)
            for (const { name, timeoutSeconds, matchConditions = [] } of webhooks) {
              expect(name).toMatch(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
              expect(name.length).toBeLessThanOrEqual(253)
              expect(timeoutSeconds).toBeGreaterThanOrEqual(1)
              expect(timeoutSeconds).toBeLessThanOrEqual(30)
              expect(matchConditions.length).toBeLessThanOrEqual(64)
            }
          }
        },
      ),
      { numRuns: scale(40, 15) },
    )
  }, 600_000)
})

describe('applied webhooks, compared with what policies need', () => {
  async function compared(before: readonly object[], now: readonly object[], how: WebhookOptions) {
    const { mutating, validating } = await generateWebhooks(await loaded(before), how)
    const needs = await listNeededWebhooks(await loaded(now), { ...how, minor: NEWEST_MINOR })
    return needs.map(({ source, phase, webhook }) => {
      const applied = [...mutating.webhooks, ...validating.webhooks].filter((each) =>
        names(each, phase, source.base),
      )
      const reaches = applied.map((each) => readReach(JSON.parse(JSON.stringify(each))))
      return { webhook, applied, ...findGaps(webhook, reaches) }
    })
  }

  test('fall short of nothing while the policies are the same', async () => {
    await fc.assert(
      fc.property(fc.oneof(documents, converted), options, async (texts, how) => {
        const found = await compared(texts, texts, how)
        expect(found.flatMap(({ unsent, weaker }) => [...unsent, ...weaker])).toEqual([])
      }),
      { numRuns: scale(60, 20) },
    )
  }, 600_000)

  test.each(['*', ''])(
    'fall short of nothing where namespaced policies share a wildcard in group "%s"',
    async (group) => {
      const texts = [['CREATE'], ['CREATE', 'UPDATE']].map((operations, index) => {
        const rule = { apiGroups: [group], apiVersions: ['*'], operations, resources: ['*'] }
        const spec = { matchConstraints: { resourceRules: [rule] } }
        return { name: `any-${index}`, namespace: 'team-a', spec }
      })
      const found = await compared(texts, texts, {
        target: { kind: 'url', base: BASE },
      })
      expect(found.map(({ unsent }) => unsent)).toEqual([[], [], [], []])
    },
  )

  test('fall short whenever an edit needs a request that they do not send', async () => {
    let missed = 0
    await fc.assert(
      fc.property(
        fc.tuple(spec, spec, fc.nat()),
        options,
        fc.array(asked, { minLength: 40, maxLength: 40 }),
        async ([before, other, at], how, requests) => {
          // One field changes, since any two policies differ in an obvious way.
          const edits = [
            { ...before, matchConditions: other.matchConditions },
            { ...before, autogen: other.autogen },
            ...Object.entries(other.matchConstraints).map(([key, value]) => ({
              ...before,
              matchConstraints: { ...before.matchConstraints, [key]: value },
            })),
          ]
          const now = edits[at % edits.length]
          for (const each of await compared([{ spec: before }], [{ spec: now }], how)) {
            const isMissed = (one: Asked) =>
              typeof callOf(each.webhook, one) === 'object' &&
              each.applied.every((webhook) => callOf(webhook, one) === 'not called')
            if (!requests.some(isMissed)) continue
            missed++
            expect(each.unsent).not.toEqual([])
          }
        },
      ),
      { numRuns: scale(150) },
    )
    expect(missed).toBeGreaterThan(10)
  }, 600_000)
})
