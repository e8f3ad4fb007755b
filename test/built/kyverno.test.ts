import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Row } from '#cli/commands/test/compare.ts'
import { type Inputs, readInputs } from '#cli/commands/test/inputs.ts'
import { readTests } from '#cli/common/test-file.ts'
import type { JsonObject } from '#shared/json.ts'
import { Tally } from '#test/conformance/cel.ts'
import { foldersWith, Replay } from '#test/conformance/kyverno.ts'
import { layOutCliCases, runCliCase } from '#test/conformance/kyverno-cli.ts'
import { KYVERNO_DEVIATIONS } from '#test/conformance/kyverno-deviations.ts'
import { createMaterial, type Material } from '#test/conformance/kyverno-material.ts'
import { createCluster } from '#test/fakes/cluster.ts'
import type { Runtime } from '#test/fakes/runtime.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { pairWith, testVariants } from '#test/runner/variants.ts'
import { createRuntimes } from './runtimes.ts'

/** Kyverno's own cases are no part of this repository. */
const CASES = process.env.COUNTERSIGN_CASES ?? ''
const CHAINSAW = path.join(CASES, 'kyverno', 'chainsaw')
const areThere = CASES !== ''
if (!areThere) process.stderr.write("Kyverno's cases are skipped: COUNTERSIGN_CASES is not set\n")

/** The cases of webhook configurations call no function. */
const folders = (areThere ? foldersWith(CHAINSAW, 'chainsaw-test.yaml') : []).filter(
  (folder) => !folder.includes('webhook-configuration'),
)

let material: Material
beforeAll(async () => {
  material = await createMaterial()
})
afterAll(() => material.close())

const runtimes = await createRuntimes()

describe.skipIf(!areThere).each(Object.entries(runtimes))('%s', (_, runtime) => {
  // The conformance run has every case on the sources.
  testVariants(folders, pairWith(Object.values(runtimes), runtime, 3))(
    '%s comes out as Kyverno expects',
    async (folder) => {
      const tally = new Tally(KYVERNO_DEVIATIONS)
      await new Replay(path.join(CHAINSAW, folder), folder, { material, tally, runtime }).run()
      expect(tally.failures).toEqual([])
      expect(tally.passed + tally.known).toBeGreaterThan(0)
    },
  )

  const options = runtime === Object.values(runtimes)[0] ? {} : FULL_ONLY
  test(
    "the resources of Kyverno's command line tests are reported as these expect",
    options,
    async () => {
      const work = await mkdtemp(path.join(tmpdir(), 'countersign-kyverno-'))
      onTestFinished(() => rm(work, { recursive: true }))
      expect.hasAssertions()
      for (const file of layOutCliCases(CASES, work, material)) {
        const inputs = await readInputs((await readTests(file))[0]!, () => undefined)
        // Policies about JSON files cannot be deployed.
        if (inputs.payloads.length > 0) continue
        const { rows, error } = await runCliCase(file, material)
        expect([error, rows.filter(({ ok }) => !ok)]).toEqual([undefined, []])
        if (rows.length > 0)
          expect(await reported(inputs, rows, runtime), file).toEqual(rows.map(({ got }) => got))
      }
    },
  )
})

/** What the functions report for each row once the resources were created. */
async function reported(
  { policies, resources, existing }: Inputs,
  rows: readonly Row[],
  runtime: Runtime,
): Promise<string[]> {
  const { registries, trustedRoot } = material
  const made = await createCluster({
    files: policies,
    ignoreOtherKinds: true,
    namespace: 'default',
    existing,
    fetch: registries.fetch,
    trustedRoot,
    runtime,
  })
  if (!('cluster' in made)) throw new TypeError(JSON.stringify(made.errors))
  onTestFinished(made.cluster.close)
  for (const object of resources) await made.cluster.create({ operation: 'CREATE', object })
  const reports = await made.cluster.reports((some) =>
    rows.every((row) => resultOf(row, some) === row.got),
  )
  return rows.map((row) => resultOf(row, reports))
}

type Report = { scope: { name: string }; results: { policy: string; result: string }[] }

function resultOf({ resource, policy }: Row, reports: JsonObject[]): string {
  const report = (reports as Report[]).find(({ scope }) => resource.endsWith(`/${scope.name}`))
  return report?.results.find((each) => each.policy === policy)?.result ?? 'excluded'
}
