import { describe, expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { isNewerVersion } from '#shared/tools/fleet/inspect/functions/version.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { type Setup, start, useFunctions } from './order-setup.ts'

useFunctions()

const NEWER = '99.0.0'
const BEFORE = 'pods secrets'
const AFTER = 'configmaps pods secrets'

test('each version is newer than those before it, and than no other', () => {
  const ordered =
    '0.4.0-dev 0.9.0 0.9.1 0.10.0-dev 0.10.0-rc.2 0.10.0-rc.10 0.10.0 0.10.1-dev 0.11.0 1.0.0'.split(
      ' ',
    )
  for (const [at, found] of ordered.entries())
    expect(ordered.filter((own) => isNewerVersion(found, own))).toEqual(ordered.slice(0, at))
})

test.each([
  ['0.10.0+0123456789ab', '0.10.0', false],
  ['0.10.0', '0.10.0+0123456789ab', false],
  ['next', '0.10.0', true],
  ['next', 'next', false],
])('that %s is newer than %s is %s', (found, own, isNewer) => {
  expect(isNewerVersion(found, own)).toBe(isNewer)
})

describe.each<[string, Setup]>([
  ['directly', {}],
  ['through the API server', { isPrivate: true }],
])('a controller that asks the functions %s', (_, setup) => {
  async function prepare(version: string, resources: string) {
    const world = await start(setup)
    world.reportVersion(version)
    await world.publish(6, resources)
    return world
  }

  test.each([
    ['a newer version', NEWER, AFTER],
    ['a newer version, even if the webhooks are current', NEWER, BEFORE],
    ['a version that it cannot read', 'next', AFTER],
  ])('writes no webhooks, fails and still audits if they report %s', async (_, version, wanted) => {
    const world = await prepare(version, wanted)
    const { errors, audit, functions } = await world.runNewController()
    expect(errors).toEqual([expect.stringContaining(SYNC_SAYS.newerVersion(version))])
    expect(world.listSent()).toBe(BEFORE)
    expect(audit).toBeDefined()
    expect(functions).toBe(wanted === BEFORE ? 'current' : 'other-policies')
  })

  test.each([
    ['its own version', packageVersion()],
    ['0.10.0 and the same settings', '0.10.0'],
  ])('repairs the webhooks if they report %s', async (_, version) => {
    const world = await prepare(version, BEFORE)
    world.tamper()
    expect(await world.runNewController()).toMatchObject({
      sync: { outcome: 'synced' },
      errors: [],
    })
  })

  test.each([
    ['a version before 0.10.0', '0.9.0', /too old for this command.*deploy/],
    ['0.10.0 and other settings', '0.10.0', /may answer the new webhooks wrongly: deploy first/],
  ])('writes no webhooks if they report %s, and nor does an operator', async (_, version, why) => {
    const world = await prepare(version, AFTER)
    world.reportOtherSettings()
    expect((await world.runNewController()).errors).toEqual([expect.stringMatching(why)])
    expect(await world.syncFiles(AFTER)).toMatchObject({ error: expect.stringMatching(why) })
    expect(await world.syncFiles(AFTER, 'check')).toMatchObject({
      status: 'drift',
      warnings: expect.arrayContaining([expect.stringMatching(why)]),
    })
    expect(world.listSent()).toBe(BEFORE)
  })

  test('accepts 0.10.0 with other settings while no webhook has to change', async () => {
    const world = await prepare('0.10.0', BEFORE)
    world.reportOtherSettings()
    expect(await world.syncFiles(BEFORE)).toMatchObject({ status: 'unchanged' })
  })

  test('only warns of a newer version while it is paused', async () => {
    const world = await prepare(NEWER, BEFORE)
    world.pause()
    const { errors, warnings, sync } = await world.runNewController()
    expect({ errors, sync }).toMatchObject({ errors: [], sync: { outcome: 'paused' } })
    expect(warnings).toContainEqual(expect.stringContaining(SYNC_SAYS.newerVersion(NEWER)))
  })

  test('does not audit with an older bundle than that of a newer version', async () => {
    const world = await prepare(NEWER, BEFORE)
    await world.publish(4, BEFORE)
    const { errors, audit } = await world.runNewController()
    expect(errors).toEqual([expect.stringContaining(SYNC_SAYS.olderBundle(5))])
    expect(audit).toBeUndefined()
  })
})

test("an operator's sync writes webhooks for a newer version, as going back needs", async () => {
  const world = await start()
  world.reportVersion(NEWER)
  expect(await world.syncFiles('pods')).toMatchObject({ status: 'synced' })
})
