import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { MAX_SHOWN_ITEMS } from '#shared/limits/pages.ts'
import { DecodeError } from '#shared/schema/types.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import type { Catalog } from '#shared/tools/apiserver/catalog.ts'
import { fixedRandom } from '#shared/tools/apiserver/generated.ts'
import { readAnswers } from '#shared/tools/apiserver/input/answers.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { simulate } from '#shared/tools/apiserver/input/simulate.ts'
import type { InputError, InputObject, InputPlace } from '#shared/tools/apiserver/source.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { ASSUMED_MINOR } from '#shared/tools/apiserver/versions.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { findUnrendered } from '#shared/tools/scan/cluster/unrendered.ts'
import { withPolicies } from '../../trace/policies.ts'
import type { KeyedError, PlaygroundResult } from '../outcome.ts'
import type { PaneName, PlaygroundState } from '../state.ts'
import { findFieldNotes } from './field-notes.ts'
import { readOptions } from './options.ts'
import { createEngineClient, isEngineCall, loadKyvernoPolicies } from './policies.ts'

const unscripted: WebhookClient = async () => ({
  by: 'nobody',
  type: 'unknown',
  reason: 'this page makes no network calls; script its response under Webhook answers',
})

/** Simulates the entered input. `now` is in epoch milliseconds. */
export async function evaluateState(
  state: PlaygroundState,
  now: number,
): Promise<PlaygroundResult> {
  const read = (pane: PaneName) => readObjects(pane, state[pane] ?? '')
  const [manifests, old, given] = [read('object'), read('old'), read('cluster')]
  const answers = readAnswers('answers', state.answers ?? '')
  const request = readOptions(state)
  const unreadable = [manifests, old, request, given, answers].flatMap(({ errors }) => errors)
  const refused = [...unreadable, ...findUnrendered(given.objects)]
  if (refused.length > 0) return { simulations: [], errors: refused, notes: [] }

  const files = [{ name: 'cluster', text: state.cluster ?? '' }]
  const loaded = await loadKyvernoPolicies(files, given.objects, request.options)
  if (loaded.errors.length > 0) return { simulations: [], errors: loaded.errors, notes: [] }

  const scripted = createScriptedClient(answers.scripts, unscripted)
  const ours = createEngineClient(loaded.policies, now)
  // An answer for `*` must not switch the Kyverno policies off.
  const answer: WebhookClient = (call) =>
    isEngineCall(call) && !Object.hasOwn(answers.scripts, call.webhook)
      ? ours.answer(call)
      : scripted(call)
  let catalog: Catalog | undefined
  const { simulations, errors } = await simulate(
    {
      ...request.options,
      manifests: manifests.objects,
      old: old.objects,
      cluster: loaded.cluster,
      onRequest(cluster) {
        catalog = cluster.catalog
        ours.startRequest()
      },
    },
    { answer, startedAt: now, random: fixedRandom() },
  )
  const { minor = ASSUMED_MINOR } = request.options
  // Only a chain that has loaded proves that its policies are well-formed.
  const usable = catalog === undefined ? [] : given.objects
  return {
    simulations: simulations.map((each) => withPolicies(each, loaded.policies)),
    errors,
    notes: [
      ...loaded.notes,
      ...usable.flatMap((each) => findFieldNotes(each, minor)),
      ...ours.notes(),
      ...findUndecodedFields([...given.objects, ...old.objects], catalog),
      ...findUnusedAnswers(answers.places, [...loaded.cluster, ...manifests.objects]),
    ],
    refusedFields: [
      ...findUndecodedFields(manifests.objects, catalog),
      ...simulations.flatMap(findInvalidFields),
    ],
  }
}

// These findings are underlined in the editors, but do not stop the chain from running.

/** Unknown fields, and values of the wrong type. The catalog is missing if no request was sent. */
function findUndecodedFields(
  objects: readonly InputObject[],
  catalog: Catalog | undefined,
): KeyedError[] {
  return objects.flatMap(({ object, locate }): KeyedError[] => {
    const served = catalog?.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    try {
      const paths = served?.kind.decode(object).unknownFields.slice(0, MAX_SHOWN_ITEMS) ?? []
      return paths.map((path) => ({
        message: `unknown field "${path}"`,
        place: locate?.(path),
        key: path.split('.').at(-1),
      }))
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      return [{ message: thrown.message, place: locate?.(thrown.path) }]
    }
  })
}

/** The fields that object validation refused. */
function findInvalidFields({ request, result }: Simulation): InputError[] {
  if (result.steps[result.refusedAt ?? -1]?.stage !== 'object-validation') return []
  const causes = objectsAt(result.status.details, 'causes').slice(0, MAX_SHOWN_ITEMS)
  return causes.map((cause) => {
    const field = stringAt(cause, 'field')
    return { message: `${field}: ${stringAt(cause, 'message')}`, place: request.locate?.(field) }
  })
}

/** Answers whose name no webhook has. */
function findUnusedAnswers(
  places: ReadonlyMap<string, InputPlace>,
  objects: readonly InputObject[],
): InputError[] {
  const webhooks = objects.flatMap(({ object }) => objectsAt(object, 'webhooks'))
  const names = new Set(['*', ...webhooks.map((webhook) => stringAt(webhook, 'name'))])
  return [...places]
    .filter(([name]) => !names.has(name))
    .map(([name, place]) => ({ message: `no webhook is named ${JSON.stringify(name)}`, place }))
}
