import type { JsonObject } from '#shared/json.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { ChainOptions, ChainRequest, ChainResult } from '#shared/tools/apiserver/types.ts'
import { Random } from '#test/generator/random.ts'

/** When every request of these tests arrives. */
export const STARTED_AT = Date.parse('2026-01-01T00:00:00Z')

type Options = Omit<ChainOptions, 'objects'> & { answers?: object }

/**
 * Plays one request in a cluster of these objects: by default a CREATE of `request.object`. An
 * answer may stand without its list. Throws if the objects have errors. Unless `minor` is among
 * the options, the cluster has the version that the built-in types are taken from.
 */
export async function play(
  objects: readonly object[],
  given: object,
  { answers = {}, ...options }: Options = {},
): Promise<ChainResult> {
  const request = given as Partial<ChainRequest>
  const loaded = await loadChain({
    objects: objects.map((object) => ({ object: object as JsonObject })),
    minor: TYPES_MINOR,
    ...options,
  })
  if (!loaded.ok) throw new Error(loaded.errors.map(({ message }) => message).join('\n'))
  const { apiVersion, kind } = request.stored ?? request.object ?? {}
  const resource =
    request.resource ?? loaded.chain.cluster.catalog.resourceOf(`${apiVersion}`, `${kind}`)?.gvr
  if (resource === undefined) throw new Error(`no resource serves ${kind}`)
  const user = { username: 'dev', groups: ['system:authenticated'] }
  const scripts = Object.entries(answers).map(([name, script]) => [name, [script].flat()])
  const random = new Random(13)
  return loaded.chain.admit(
    { operation: 'CREATE', user, ...request, resource },
    {
      answer: createScriptedClient(Object.fromEntries(scripts)),
      startedAt: STARTED_AT,
      random: () => random.next(),
    },
  )
}
