import { describe, expect, test } from 'vitest'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { TOKEN_SAYS } from '#test/sentences/tokens.ts'
import { openGuide } from './parts/guide.ts'
import { testHandOver } from './parts/hand-over.ts'
import { matching, ownWebhooks } from './parts/policies.ts'
import { MISSING } from './parts/programs.ts'
import { testFailures } from './parts/sync/failures.ts'
import { testOtherWriters } from './parts/sync/other-writers.ts'
import { testRefusedPods } from './parts/sync/refused-pods.ts'
import { testReplacements } from './parts/sync/replacements.ts'
import {
  ANY_TOKEN,
  command,
  fleet,
  install,
  isWrite,
  names,
  patch,
  policy,
  RIGHT,
  SLOWER,
  setTimeoutByHand,
  useFleet,
  VALIDATING,
} from './parts/sync/setup.ts'
import { testValidatingPolicies } from './parts/sync/validating.ts'
import { testVerifiedList } from './parts/sync/verified-list.ts'
import { TOKENS } from './parts/sync.ts'

describe.skipIf(MISSING.length > 0)('sync', () => {
  useFleet()

  test("the guide's commands install both clusters, and a second run writes nothing", async () => {
    const follow = openGuide(fleet.project, 'sync.md', { 'prod-eu': 'one', 'prod-us': 'two' })
    const first = (await follow('Preview the changes')) + (await follow('Sync'))
    expect(first).toMatch(/^\+ +url: .*\/v1\/two\/<token>\/ivpol.*^one: synced.*^two: synced/ms)
    expect(first).not.toMatch(ANY_TOKEN)
    for (const member of [fleet.one, fleet.two]) expect(await member.verdicts()).toEqual(RIGHT)

    const writes = () =>
      [fleet.one, fleet.two].flatMap((member) =>
        member
          .audit()
          .filter(({ objectRef }) => /^(mutating|validating)/.test(objectRef?.resource ?? '')),
      ).length
    const before = writes()
    const second = await command('-o json')
    const same = { status: 'unchanged', changes: [], tested: true, warnings: [] }
    expect(JSON.parse(second.stdout)).toMatchObject({ clusters: [same, same], skipped: [] })
    expect(writes()).toBe(before)

    await setTimeoutByHand(VALIDATING)
    await follow('Find drift', { exitCode: 1 })
    expect(await command('--remove --cluster one')).toMatchObject({ code: 0 })
    expect([await names(), (await fleet.two.objects()).length]).toEqual([[], 2])
  })

  testFailures()
  testRefusedPods()

  test(
    'a sync that is cut off after any write leaves right verdicts, and the next one finishes',
    FULL_ONLY,
    async () => {
      await fleet.applyByHand()
      const once = policy('once', {
        matchConstraints: matching(['replicationcontrollers'], ['CREATE']),
      })
      fleet.write({
        webhooks: { companion: true, baseName: 'example.org' },
        policies: [policy('renamed', ownWebhooks('renamed')), once],
      })
      const cutOff = async () => {
        const stop = new AbortController()
        const result = await fleet.sync({ signal: stop.signal }, (request) => {
          if (isWrite(request)) stop.abort()
        })
        expect(await fleet.one.verdicts()).toEqual(RIGHT)
        return result.status
      }
      const runs = async () => {
        let count = 0
        while ((await cutOff()) === 'failed' && count < 20) count++
        return count
      }
      expect(await runs()).toBe(6)
      fleet.write({ webhooks: { baseName: 'example.org' } })
      expect(await runs()).toBe(5)
      expect(await names()).toEqual(['mutate.example.org', 'validate.example.org'])
    },
  )

  testHandOver(() => fleet)
  testOtherWriters()

  test('a token is needed at first, drifts once superseded, and is not taken back by the controller', async () => {
    expect((await fleet.sync({ token: undefined })).error).toMatch(TOKEN_SAYS.needed)
    await install()
    fleet.write({ one: { tokens: [TOKENS.one, TOKENS.rotated].map(hashOf) } })
    expect(await fleet.sync({ token: undefined, mode: 'check' })).toMatchObject({ status: 'drift' })
    const rotated = await fleet.sync({ token: TOKENS.rotated })
    expect(JSON.stringify(rotated)).toMatch(/"synced".*<old-token>.*<token>/)
    expect(JSON.stringify(rotated)).not.toMatch(ANY_TOKEN)
    const lagging = { token: TOKENS.one, isController: true }
    expect(await fleet.sync(lagging)).toMatchObject({ status: 'unchanged' })
    fleet.write()
    expect((await fleet.sync({ token: undefined })).error).toMatch(TOKEN_SAYS.appliedIsRevoked)
  })

  test(
    'a token from applied webhooks is sent to the configured endpoint, not to theirs',
    FULL_ONLY,
    async () => {
      await install()
      const elsewhere = `${fleet.functions.url}/elsewhere/v1/one/${TOKENS.one}/ivpol/validate/signed`
      await patch(VALIDATING, {
        op: 'replace',
        path: '/webhooks/0/clientConfig/url',
        value: elsewhere,
      })
      expect(await fleet.sync({ token: undefined })).toMatchObject({ status: 'synced' })
      expect(fleet.functions.calls.filter(({ path }) => path.includes('elsewhere'))).toEqual([])
    },
  )

  test('nothing is written while the deployment is down, and a policy that it lacks is named', async () => {
    const down = await fleet.functions.while({ mutate: 'down' }, () => fleet.sync())
    expect(down).toMatchObject({
      status: 'failed',
      functions: 'down',
      error: expect.stringMatching(/\bmutate\b.* https:/),
    })
    expect(await names()).toEqual([])
    fleet.write({ policies: [policy('signed'), policy('new')] })
    expect(await fleet.sync()).toMatchObject({
      status: 'synced',
      functions: 'other-policies',
      warnings: [expect.stringMatching(/^[^:]*: new; /)],
    })
  })

  test('a paused cluster is left alone on request, and stays paused after a sync', async () => {
    await install()
    const annotations = { 'countersign.dev/paused': 'incident 7' }
    await fleet.one.api('PATCH', VALIDATING, { metadata: { annotations } })
    fleet.write({ one: SLOWER })
    expect(await fleet.sync({ isController: true })).toMatchObject({ status: 'paused' })
    expect(await fleet.sync({ caBundle: undefined })).toMatchObject({
      status: 'synced',
      paused: true,
    })
    expect(await fleet.sync({ mode: 'check' })).toMatchObject({ status: 'unchanged', paused: true })
  })

  testReplacements()
  testValidatingPolicies()
  testVerifiedList()
})
