import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Submission } from '#cli/http/submission.ts'
import type { Engine, EngineCall, EngineDecision } from '#shared/engine/types.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { withoutIndex } from '#shared/policy/policy-index.ts'
import {
  callFor,
  createWorld,
  type PushedImage,
  patched,
  requestFor,
  type World,
} from '#test/fakes/world.ts'
import { scale } from '#test/runner/random.ts'
import { CALLS, drawProject, drawSubmission } from './draw.ts'
import { compile, startEngine } from './setup.ts'
import { createTally } from './tally.ts'

let world: World
let pushed: PushedImage[]

beforeAll(async () => {
  world = await createWorld()
  pushed = [
    await world.push('a/app', ['release']),
    await world.push('b/app', []),
    await world.push('a/app2', ['other']),
    await world.push('d/app', ['release']),
  ]
})
afterAll(() => world.close())

/** All that anybody sees of a decision. Caches decide the counts of calls. */
function observe({ record: { calls, ...record }, applied, ...rest }: EngineDecision) {
  return { ...rest, record, events: applied?.().map(({ checks, ...each }) => each) }
}

/** Sends the request through the three webhooks, each with the patches of those before it. */
async function admit(engine: Engine, submission: Submission, call: Partial<EngineCall>) {
  const send = (phase: keyof Engine, object: Submission['object'], more = call) =>
    engine[phase]({ ...requestFor(object, { ...submission, object }), uid: 'uid' }, callFor(more))
  const rewritten = await send('mutate', submission.object, { scope: 'mpol' })
  const sent = patched(submission.object!, rewritten)
  const mutated = await send('mutate', sent)
  const validated = await send('validate', patched(sent, mutated))
  return { rewritten: observe(rewritten), mutated: observe(mutated), validated: observe(validated) }
}

test('the index changes no verdict, patch, message, log line or event', async () => {
  const tally = createTally([
    'a group of several policies',
    'a policy outside the groups',
    'admitted with a pin',
    'denied',
    'rewritten',
    'exempt',
    'an error in a match condition',
    'no evidence for required',
  ])
  const requests = fc.array(fc.tuple(drawSubmission(pushed), CALLS), {
    minLength: 12,
    maxLength: 12,
  })
  const onMissing = fc.constantFrom('verify', 'verify', 'deny' as const)
  await fc.assert(
    fc.property(drawProject(world, pushed), onMissing, requests, async (documents, how, all) => {
      const policies = await compile(documents)
      const index = await createPolicyIndex(policies)
      const indexed = startEngine(world, index, how)
      const plain = startEngine(world, withoutIndex(policies), how)
      for (const [submission, call] of all) {
        const expected = await admit(plain, submission, call)
        expect(await admit(indexed, submission, call), JSON.stringify([submission, call])).toEqual(
          expected,
        )
        const text = JSON.stringify(expected.validated)
        tally.add({
          'a group of several policies': index.groups.some(({ members }) => members.length > 2),
          'a policy outside the groups': index.always.some(({ name }) => /^p\d/.test(name)),
          'admitted with a pin':
            expected.validated.allowed && Boolean(expected.mutated.record.pinned),
          denied: !expected.validated.allowed,
          rewritten: expected.rewritten.patch.length > 0,
          exempt: text.includes('let-in'),
          'an error in a match condition': text.includes('match condition team'),
          'no evidence for required': text.includes('no policy performed'),
        })
      }
    }),
    { numRuns: scale(40), endOnFailure: true },
  )
  tally.expectAllReached()
})
