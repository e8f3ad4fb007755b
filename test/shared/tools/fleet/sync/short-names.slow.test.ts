import { expect, test } from 'vitest'
import { createNameExpander } from '#shared/deployment/url-names.ts'
import { AUDIT_STALE_WEBHOOK } from '#shared/policy/decide.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { findWeakenedPolicies } from '#shared/tools/fleet/sync/losses.ts'
import { hashOf } from '#test/fakes/review.ts'
import { TOKEN } from '#test/functions/policy-bundle/setup.ts'
import type { PolicyText } from '#test/shared/tools/webhook/policies.ts'
import { createSubject, type Scene, sync } from './messages-setup.ts'

const PRIVATE = { bearer: [hashOf('bearer')] }

const many = (count: number, start = 'p'): PolicyText[] =>
  Array.from({ length: count }, (_, at) => ({ name: `${start}-${at}` }))

const UNKNOWN = 'does not know the short name'
const UNREPORTED = 'did not say what they run'
const DEPLOY_FIRST = /: deploy first/

/** The functions do not say that they have evaluated a stale webhook. */
const DENYING = { editAnswer: (text: string) => text.replace(AUDIT_STALE_WEBHOOK, 'other') }
/** The stored URLs have no hashes, so the functions may deny a stale webhook. */
const UNHASHED: Scene = {
  applied: {},
  edit: (object) => JSON.parse(JSON.stringify(object).replace(/\/\w{12}-\w{12}-[^"]+/g, '')),
}

// biome-ignore format: one row per line
test.each<[string, Scene, (string | RegExp)[]]>([
  ['before a policy is deployed', { policies: many(7, 'a'), earlier: { policies: many(6) } }, []],
  ['also if the functions cannot be called', { policies: many(7), cluster: PRIVATE, applied: {}, earlier: { policies: many(6) } }, []],
  ['for functions that deny a stale webhook, once they know it', { policies: many(6), ...DENYING }, []],
  ['not before those have a new policy', { policies: many(7), earlier: { policies: many(6) }, ...DENYING }, [UNKNOWN, DEPLOY_FIRST]],
  ['not before those have lost a removed one', { policies: many(6), earlier: { policies: [{ name: 'a' }, ...many(6)] }, ...DENYING }, [UNKNOWN, DEPLOY_FIRST]],
  ['not while functions that cannot be called may deny it', { policies: many(7), cluster: PRIVATE, earlier: { policies: many(6) }, ...UNHASHED }, [UNREPORTED, DEPLOY_FIRST]],
])('a sync writes a short name %s', async (_, scene, refusal) => {
  const { error = '', rollback } = await sync(scene)
  for (const part of refusal) expect(error).toMatch(part)
  // This API server calls no webhook, so a sync that has written goes back.
  expect(rollback !== undefined).toBe(refusal.length === 0)
})

test('a sync stops looking for undeployed policies after twenty', async () => {
  const scene = { policies: many(30), earlier: { policies: many(1, 'a') } }
  const { warnings } = await sync({ ...scene, options: { mode: 'check' } })
  expect(warnings.join()).toMatch(/not deployed: (p-\d+, ){20}and perhaps more;/)
})

test.each<[string, PolicyText[], PolicyText[], RegExp[]]>([
  ['nothing if names give way to a short name', many(5), many(6), []],
  ['nothing if a short name gives way to one with more policies', many(6), many(7), []],
  ['the name that a short name lacks', [{ name: 'a' }, ...many(4)], many(6), [/^a$/]],
  ['a short name of other policies', many(7), many(6), [/\.short\.countersign\.dev$/]],
])('new webhooks lose %s', async (_, policies, next, lost) => {
  const [old, subject] = [await createSubject({}, policies), await createSubject({}, next)]
  const applied = await generateObjects(old, TOKEN, undefined)
  const { wanted } = await generateObjects(subject, TOKEN, undefined)
  const expand = createNameExpander(subject.deployment, subject.cluster, subject.hash)
  expect(findWeakenedPolicies(applied.wanted, wanted, expand)).toEqual(
    lost.map((each) => expect.stringMatching(each)),
  )
})
