// No template has the images of an operator or injector, so the audit goes by what a Pod records.
import { expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { REWRITTEN_ANNOTATION } from '#shared/admission/rewritten-images.ts'
import type { JsonObject } from '#shared/json.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, withRecord } from '#test/fakes/running.ts'
import { ownedPod } from '#test/fakes/workloads.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { runs } from './setup.ts'
import { deployed, exception, startForecasts, summarize } from './verified-list-setup.ts'

const { audit, forecast, policy, signed, unsigned, world } = await startForecasts()

const UNTAGGED = `${signed.reference}@${signed.digest}`
const operated = (image: string, added?: string[]) => [withRecord(ownedPod('db', [image]), added)]

test.each<[string, JsonObject[], string]>([
  ['a tag and a digest', operated(signed.pinned, []), '1 of 1'],
  ['a tag', operated(signed.pinned, [signed.pinned]), '0 of 1, foreign-tag signed'],
  ['only a digest', operated(UNTAGGED, []), '1 of 1'],
  ['neither a tag nor a digest', operated(UNTAGGED, [UNTAGGED]), '0 of 1, foreign-tag signed'],
  ['what its Pod does not record', operated(UNTAGGED), '0 of 1, foreign-tag signed'],
])('the forecast for an operator that asks for %s', async (_, objects, expected) => {
  expect(summarize(await forecast(objects))).toBe(expected)
})

test("an operator's tag counts although the policy that pinned it is gone", async () => {
  const validations = [{ expression: "object.spec.containers.all(c, c.image.contains('@'))" }]
  const policies = [validatingDocument({ validations })]
  const find = async (added: string[]) =>
    (await audit(operated(signed.pinned, added), { policies })).found
  expect([await find([signed.pinned]), await find([])]).toEqual([['db cannot-restart', 1], [0]])
})

test('an earlier build of an exempt tag fails only if its creator has written the digest', async () => {
  const image = await world.push('rebuilt', [])
  await pushImage(image.target, { text: 'next', tag: '1.0' })
  const block = printedBlock([unsigned.digest], [image.reference])
  const policies = [policy(), exception({ images: [image.tagged] }), block]
  const getExitCodes = async (added: string[]) => {
    const bare = withRecord(runningPod('bare', [[image.pinned, image.pinned]]), added)
    const codes: unknown[] = []
    for (const objects of [[bare], operated(image.pinned, added)])
      codes.push((await audit(objects, { policies })).found.at(-1))
    return codes
  }
  expect(await getExitCodes([image.pinned])).toEqual([0, 0])
  expect(await getExitCodes([])).toEqual([1, 1])
})

const rewrite = (spec: object = {}) => {
  const document = rewriting(unsigned.pinned, signed.pinned)
  return { ...document, spec: { ...document.spec, ...spec } }
}
const recording = (container: string) => ({
  annotations: { [REWRITTEN_ANNOTATION]: `${container}=${unsigned.pinned}` },
})
const REWRITTEN: Record<string, JsonObject[]> = {
  template: deployed(unsigned.pinned, [signed.pinned], recording('c0')),
  operator: [ownedPod('web', [signed.pinned], recording('c0'))],
  injector: deployed(signed.pinned, [signed.pinned, signed.pinned], recording('c1')),
}

test.each(Object.keys(REWRITTEN))('a rewritten image of the %s needs its rewrite', async (name) => {
  const objects = REWRITTEN[name]!
  const find = async (...more: object[]) => {
    const setup = { policies: [policy(), ...more] }
    const { found } = await audit(objects, setup)
    return [found.at(-1), (await forecast(objects, setup))?.comeBack]
  }
  expect(await find(), 'once the rewrite is removed').toEqual([1, 0])
  expect(await find(rewrite({ failurePolicy: 'Ignore' })), 'if it fails open').toEqual([0, 0])
})

test("an image that another webhook has replaced is taken for the next Pod's", async () => {
  const objects = deployed(unsigned.pinned, [signed.pinned])
  expect(summarize(await forecast(objects))).toBe('1 of 1')
})

test('a what-if counts a blocked build that runs, if only the proposed policies stop its tag', async () => {
  const block = printedBlock([signed.digest], [`${world.registry.host}/other`])
  const objects = [
    runningPod('db', [runs(signed)], { owner: ['example.com/v1', 'Database', 'db'] }),
  ]
  const find = async (...policies: object[]) =>
    (await audit(objects, { policies: [block, ...policies], proposed: [block, policy()] })).found
  expect([await find(), await find(policy())]).toEqual([
    ['db fail new', 1],
    ['db fail', 0],
  ])
})
