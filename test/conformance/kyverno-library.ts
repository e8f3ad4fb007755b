import path from 'node:path'
import { getCluster } from '#cli/commands/test/requests.ts'
import { runTest } from '#cli/commands/test/run.ts'
import { createTestClients, NO_FETCH } from '#cli/common/local/clients.ts'
import { findTests, TEST_FILE } from '#cli/common/test-file.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import { type SuiteResult, Tally } from './cel.ts'

/** Runs a folder of tests from Kyverno's library as `countersign test` does. */
export async function runKyvernoLibrary(casesDir: string, folder: string): Promise<SuiteResult> {
  const root = path.join(casesDir, folder)
  const tally = new Tally(new Map())
  const now = Date.now
  const offline = { fetch: NO_FETCH, env: {}, plainHttp: [], offline: true, now }
  const { live } = await createTestClients(offline)
  for (const file of await findTests([root], TEST_FILE)) {
    const {
      rows,
      others,
      error,
      faults = [],
    } = await runTest(file, {
      load: { exceptions: ANY_REACH },
      warn: () => undefined,
      engine: async (_, { existing }) => {
        const cluster = getCluster(existing)
        return { live: async () => live, context: async () => ({ cluster: () => cluster }), now }
      },
      pinning: undefined,
      strict: false,
      signal: new AbortController().signal,
    })
    const id = path.relative(root, path.dirname(file))
    tally.skipped += others
    if (error !== undefined) {
      tally.record(id, 'runs', [error, ...faults.map(({ message }) => message)].join(': '))
    }
    for (const { resource, expected, got, ok, message } of rows) {
      tally.record(`${id}: ${resource}`, expected, ok ? expected : `${got}: ${message}`)
    }
  }
  return tally.result()
}
