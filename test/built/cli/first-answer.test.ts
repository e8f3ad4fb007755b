import { execFile } from 'node:child_process'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createReference, type Reference } from '#cli/commands/build/reference.ts'
import type { BundleName } from '#cli/common/build/compiled.ts'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'
import { describeVariants } from '#test/runner/variants.ts'

/** Starts a function, takes its files away, and only then calls it. */
const SCRIPT = `
const [folder, event] = process.argv.slice(1)
const { handler } = await import(folder + '/index.mjs')
console.log('started')
process.getBuiltinModule('node:fs').rmSync(folder, { recursive: true })
const { body } = await handler(JSON.parse(event), {})
const web = process.moduleLoadList.filter((name) => /undici|readablestream/.test(name))
console.log(JSON.stringify({ ...JSON.parse(body), web }))
`

describeVariants(
  [
    ['this Node', async () => process.execPath],
    ['Node 24', node24],
  ],
  ([name]) => name === 'Node 24',
)('the first answer of a Lambda bundle on %s', (_, findNode) => {
  let registry: LocalRegistry
  let reference: Reference
  let outDir: string
  let node: string
  beforeAll(async () => {
    node = await findNode()
    registry = await startRegistry()
    reference = await createReference(registry)
    outDir = await mkdtemp(path.join(tmpdir(), 'countersign-first-'))
    await bundleFunctions({ deployment: reference.deployment, outDir })
  })
  afterAll(async () => {
    await registry.close()
    await rm(outDir, { recursive: true })
  })

  async function first(name: BundleName, event: object) {
    const args = [
      '--input-type=module',
      '-e',
      SCRIPT,
      path.join(outDir, name),
      JSON.stringify(event),
    ]
    const { stdout } = await promisify(execFile)(node, args, { env: reference.env })
    const lines = stdout.trim().split('\n')
    expect(lines[0], 'nothing is logged at the start').toBe('started')
    expect(stdout).not.toContain('"event":"fault"')
    const answer = JSON.parse(lines.at(-1)!)
    expect(answer.web).toEqual([])
    return answer
  }

  test('to a Pod needs no file that was not loaded at the start, and no web objects', async () => {
    const { pod, review } = reference
    const { response } = await first('lambda/mutate', review('mutate', pod))
    const sealed = applyPatch(pod, JSON.parse(atob(response.patch)))
    registry.requests.length = 0
    const validated = await first('lambda/validate', review('validate', sealed))
    expect([validated.response.allowed, registry.requests]).toEqual([true, []])
  })

  test('to an image review needs none either', async () => {
    const { status } = await first('lambda/image-review', reference.imageReview)
    expect([status.allowed, status.reason]).toEqual([true, undefined])
  })
})
