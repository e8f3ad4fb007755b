import { expect, test } from 'vitest'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findWeakenedPolicies } from '#shared/tools/fleet/sync/losses.ts'
import { hashOf } from '#test/fakes/review.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import type { PolicyText } from '#test/shared/tools/webhook/policies.ts'
import { createSubject, type Scene, sync } from './messages-setup.ts'

const NEW = { defaults: '0.9' }
const EVALUATE = { staleWebhooks: 'evaluate' }
const PRIVATE = { bearer: [hashOf('bearer')] }

const many = (count: number, start = 'p'): PolicyText[] =>
  Array.from({ length: count }, (_, at) => ({ name: `${start}-${at}` }))
/** Their names do not fit a URL. */
const long = (count: number) => many(count, 'x'.repeat(200))

const UNKNOWN = 'does not know the short name'
const UNREPORTED = 'did not report these policies and this version'
const DEPLOY_FIRST = /everything.*(?<!and) deploy first/
const SET_EVALUATE = 'set `staleWebhooks: evaluate` in the config, and deploy first'

// biome-ignore format: one row per line
test.each<[string, Scene, (string | RegExp)[]]>([
  ['under deny, once the functions know it', { policies: long(40) }, []],
  ['under deny, not before a policy is deployed', { policies: long(41), earlier: { policies: long(40) } }, [UNKNOWN, SET_EVALUATE]],
  ['under deny, not before a removal is deployed', { policies: long(40), earlier: { policies: long(41) } }, [UNKNOWN, SET_EVALUATE]],
  ['under deny, not if the functions do not say what they run', { policies: long(40), cluster: PRIVATE }, [UNREPORTED, SET_EVALUATE]],
  ['under evaluate, before a policy is deployed', { policies: many(7, 'a'), config: NEW, earlier: { policies: many(6) } }, []],
  ['under evaluate, also if the functions cannot be called', { policies: many(7), config: NEW, cluster: PRIVATE, applied: {}, earlier: { policies: many(6) } }, []],
  ['not while the functions still deny', { policies: many(6), config: NEW, earlier: { policies: [{ name: 'a' }, ...many(6)], config: {} } }, [UNKNOWN, DEPLOY_FIRST]],
  ['not while functions that cannot be called may still deny', { policies: many(6), config: NEW, cluster: PRIVATE, applied: {}, earlier: { config: {} } }, [UNREPORTED, DEPLOY_FIRST]],
])('a sync writes a short name %s', async (_, scene, refusal) => {
  const { error = '', rollback } = await sync(scene)
  for (const part of refusal) expect(error).toMatch(part)
  // This API server calls no webhook, so a sync that has written goes back.
  expect(rollback !== undefined).toBe(refusal.length === 0)
})

test('a sync stops looking for undeployed policies after twenty', async () => {
  const scene = { policies: many(30), config: NEW, earlier: { policies: many(1, 'a') } }
  const { warnings } = await sync({ ...scene, options: { mode: 'check' } })
  expect(warnings.join()).toMatch(/not deployed: (p-\d+, ){20}and perhaps more;/)
})

test.each<[string, [PolicyText[], object], PolicyText[], RegExp[]]>([
  ['nothing if names give way to their short name', [many(6), EVALUATE], many(6), []],
  ['nothing if a short name gives way to one with more policies', [many(6), NEW], many(7), []],
  ['the name that a short name lacks', [many(7), EVALUATE], many(6), [/^p-6$/]],
  ['a short name of other policies', [many(7), NEW], many(6), [/\.short\.countersign\.dev$/]],
])('new webhooks lose %s', async (_, [policies, config], next, lost) => {
  const [old, subject] = [
    await createSubject({}, policies, config),
    await createSubject({}, next, NEW),
  ]
  const applied = await generateObjects(old, TOKEN, undefined)
  const { wanted } = await generateObjects(subject, TOKEN, undefined)
  const expand = createNameExpander(subject.deployment, subject.cluster, subject.hash)
  expect(findWeakenedPolicies(applied.wanted, wanted, expand)).toEqual(
    lost.map((each) => expect.stringMatching(each)),
  )
})
