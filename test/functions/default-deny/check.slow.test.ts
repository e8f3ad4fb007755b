import { afterAll, describe, expect, test } from 'vitest'
import { listCheckResults } from '#shared/admission/dry-run/checks.ts'
import { createCheckPod } from '#shared/tools/fleet/inspect/check/question.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { createDocuments, start } from './setup.ts'

const world = await createWorld()
const { signer, defaultDeny } = createDocuments(world)
const signed = await world.push('shop/api', ['release'])
const unsigned = await world.push('shop/unsigned', [])
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const labels = { zone: 'prod' }
const BY_LABEL = {
  matchConstraints: {
    ...defaultDeny().spec.matchConstraints,
    namespaceSelector: { matchLabels: labels },
  },
}
const WITH_LOGIN = { ...TIMEOUT, credentials: { providers: ['default'] } }

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

describe('the check of status, with the signer in another webhook than default deny', () => {
  test.each<[string, object, string, string, string]>([
    ['passes a signed image', TIMEOUT, signed.pinned, 'shop', 'ok'],
    ['rejects an unsigned image', TIMEOUT, unsigned.pinned, 'shop', 'rejected'],
    [
      'counts no selector that the functions cannot decide',
      BY_LABEL,
      signed.pinned,
      'shop',
      'rejected',
    ],
    [
      "cannot tell if the signer's policy is withheld",
      WITH_LOGIN,
      signed.pinned,
      'other',
      'withheld',
    ],
  ])('%s', async (_, spec, image, namespace, state) => {
    const { admit } = await start(world, [signer('shop', 'release', spec), defaultDeny()])
    const object = podWith([image], { name: 'web', namespace })
    const asked = { name: 'web', namespace: { name: namespace, labels }, object, images: [image] }
    const { warnings } = await admit(createCheckPod(asked, 'shop'), { dryRun: true })
    const results = listCheckResults(warnings.join('\n'), () => true).filter(
      ({ type, name }) => type === 'policy' && name === 'default-deny',
    )
    expect(results.map((each) => each.state)).toEqual([state])
  })
})
