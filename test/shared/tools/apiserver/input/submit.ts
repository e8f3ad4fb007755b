import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import type { SimulationInput } from '#shared/tools/apiserver/input/options.ts'
import { simulate } from '#shared/tools/apiserver/input/simulate.ts'
import { webhooks, yamlOf } from './manifests.ts'

export type Settings = Partial<SimulationInput>
export const read = (...objects: object[]) => readObjects('f', yamlOf(...objects)).objects

/** Submits to a cluster whose one webhook allows everything, and keeps what it was asked. */
export async function submit(manifests: object[], { cluster = [], ...settings }: Settings = {}) {
  const seen: JsonObject[] = []
  const allow = createScriptedClient({ '*': [{}] })
  const spy = read(webhooks('Validating', { name: 'spy.example.com', resources: ['*/*'] }))
  const { simulations, errors } = await simulate(
    { manifests: read(...manifests), cluster: [...spy, ...cluster], ...settings },
    {
      startedAt: 60_000,
      random: () => 0,
      answer: (call) => {
        seen.push(objectAt(call.review, 'request'))
        return allow(call)
      },
    },
  )
  const outcomes = simulations.map(({ title, result }) => result.status.message || title)
  return { simulations, errors, seen, outcomes }
}
