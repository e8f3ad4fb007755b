import { createScriptedClient } from '#shared/apiserver/answers/scripted.ts'
import type { Catalog } from '#shared/apiserver/catalog.ts'
import { readAnswers } from '#shared/apiserver/input/answers.ts'
import { readObjects } from '#shared/apiserver/input/objects.ts'
import { simulate } from '#shared/apiserver/input/simulate.ts'
import type { WebhookClient } from '#shared/apiserver/webhook-client.ts'
import type { PlaygroundResult } from '../outcome.ts'
import type { PaneName, PlaygroundState } from '../state.ts'
import { invalidFields, undecodedFields, unusedAnswers } from './findings.ts'
import { createImageClient } from './image-client.ts'
import { isImageCall, loadImagePolicies } from './image-policies.ts'
import { readOptions } from './options.ts'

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
  if (unreadable.length > 0) return { simulations: [], errors: unreadable, notes: [] }

  const files = [{ name: 'cluster', text: state.cluster ?? '' }]
  const images = await loadImagePolicies(files, given.objects, request.options)
  if (images.errors.length > 0) return { simulations: [], errors: images.errors, notes: [] }

  const scripted = createScriptedClient(answers.scripts, unscripted)
  const ours = createImageClient(images.policies, now)
  // An answer for `*` must not switch the image policies off.
  const answer: WebhookClient = (call) =>
    isImageCall(call) && !Object.hasOwn(answers.scripts, call.webhook)
      ? ours.answer(call)
      : scripted(call)
  let catalog: Catalog | undefined
  const { simulations, errors } = await simulate(
    {
      ...request.options,
      manifests: manifests.objects,
      old: old.objects,
      cluster: images.cluster,
      onRequest(cluster) {
        catalog = cluster.catalog
        ours.startRequest()
      },
    },
    { answer, startedAt: now, random: steadyRandom() },
  )
  return {
    simulations,
    errors,
    notes: [
      ...images.notes,
      ...ours.notes(),
      ...undecodedFields([...given.objects, ...old.objects], catalog),
      ...unusedAnswers(answers.places, [...images.cluster, ...manifests.objects]),
    ],
    refusedFields: [
      ...undecodedFields(manifests.objects, catalog),
      ...simulations.flatMap(invalidFields),
    ],
  }
}

/** Park and Miller's generator with a fixed seed, so uids and names do not change while typing. */
function steadyRandom(): () => number {
  const modulus = 2 ** 31 - 1
  let state = 20_140_607
  return () => {
    state = (state * 48_271) % modulus
    return state / modulus
  }
}
