import { expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { listStuck } from '#shared/tools/fleet/inspect/cluster/stuck-entries.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  COMMITTED,
  configuration,
  SYNCED,
  TOOLS,
  WANTED,
} from '#test/shared/tools/fleet/inspect/gitops-setup.ts'
import { ADMISSION, type Fleet } from './sync.ts'
import { succeeded } from './workspace.ts'

const PATH = `${ADMISSION}/mutatingwebhookconfigurations/shared.example.com`

/** Compares what is said to stay with what a real API server keeps. kubectl applies as each tool does. */
export function testStuckEntries(getFleet: () => Fleet): void {
  for (const [name, { flags, marks }] of Object.entries(TOOLS))
    test(
      `the command removes exactly what ${name} cannot`,
      name === 'Flux' ? {} : FULL_ONLY,
      async () => {
        const { one } = getFleet()
        const apply = async (how: string, object: JsonObject) =>
          succeeded(await one.kubectl(`apply ${how} -f -`, object))
        const read = async (): Promise<JsonObject> => JSON.parse(await one.api('GET', PATH))
        const wanted = [configuration(WANTED)]
        await apply('--server-side --field-manager=countersign', configuration(SYNCED))
        await apply(flags, configuration(COMMITTED, marks))
        const [stuck] = listStuck([await read()], wanted)
        await apply(flags, configuration(WANTED, marks))
        expect(listStuck([await read()], wanted)).toMatchObject([{ entries: stuck?.entries }])
        succeeded(await one.kubectl(stuck?.removal.replaceAll("'", '') ?? ''))
        expect((await read()).webhooks).toEqual(WANTED)
      },
    )
}
