import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createReference, type Reference } from '#cli/commands/build/reference.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import type { HttpEvent } from '#functions/runtimes/lambda/handler.ts'
import { node24 } from './runtimes/node24.ts'

// Hono does not promise to accept a request-like object or to pass a plain reply on. This test fails
// when a release of it, or a handler of ours, reaches for the classes that double a cold start.

/** Records every use of the classes, starts a function and calls it with each event. */
const SCRIPT = `
const [entry, events] = process.argv.slice(1)
const touched = []
for (const name of ['Request', 'Response', 'Headers']) {
  delete globalThis[name]
  Object.defineProperty(globalThis, name, { get: () => void touched.push(name) })
}
const { handler } = await import(entry)
const statuses = []
for (const event of JSON.parse(events)) statuses.push((await handler(event, {})).statusCode)
console.log(JSON.stringify({ statuses, touched }))
`

let registry: LocalRegistry
let reference: Reference
let outDir: string
beforeAll(async () => {
  registry = await startRegistry()
  reference = await createReference(registry)
  outDir = await mkdtemp(path.join(tmpdir(), 'countersign-web-objects-'))
  const names = ['lambda/mutate', 'lambda/validate', 'lambda/image-review'] as const
  await bundleFunctions({ deployment: reference.deployment, outDir, names })
})
afterAll(async () => {
  await registry.close()
  await rm(outDir, { recursive: true })
})

describe.each([
  ['this Node', async () => process.execPath],
  ['Node 24', node24],
])('on %s, the global Request, Response and Headers', (_, findNode) => {
  test.each([
    ['mutate', 415],
    ['validate', 415],
    ['image-review', 200],
  ] as const)('are never touched by the %s function', async (phase, unreadable) => {
    const review =
      phase === 'image-review' ? reference.imageReview : reference.review(phase, reference.pod)
    const probe = (method: string) => ({
      ...review,
      rawPath: '/livez',
      requestContext: { http: { method } },
    })
    const expected: [HttpEvent, number][] = [
      [review, 200],
      [{ ...review, headers: {} }, unreadable],
      [{ ...review, rawPath: String(review.rawPath).replace('/reference/', '/unknown/') }, 404],
      [{ ...review, rawPath: '/nothing/here' }, 404],
      [probe('GET'), 200],
      [probe('HEAD'), 200],
    ]
    const entry = path.join(outDir, 'lambda', phase, 'index.mjs')
    const events = JSON.stringify(expected.map(([event]) => event))
    const { stdout } = await promisify(execFile)(
      await findNode(),
      ['--input-type=module', '-e', SCRIPT, entry, events],
      { env: reference.env },
    )
    expect(JSON.parse(stdout.trim().split('\n').at(-1) ?? '')).toEqual({
      statuses: expected.map(([, status]) => status),
      touched: [],
    })
  })
})
