import { toSimulationData } from '#shared/tools/apiserver/display/data.ts'
import {
  isKyvernoDocument,
  readObjects,
  resemblesKyvernoDocument,
} from '#shared/tools/apiserver/input/objects.ts'
import type { SimulationInput } from '#shared/tools/apiserver/input/options.ts'
import { simulate } from '#shared/tools/apiserver/input/simulate.ts'
import type { InputError, InputObject } from '#shared/tools/apiserver/source.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { findUnrendered } from '#shared/tools/scan/cluster/unrendered.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { checkWebhookNames, unanswered } from './answers.ts'
import { toPlainJson } from './json.ts'
import type { SimulationReport } from './types.ts'

type Role = 'manifests' | 'cluster' | 'old'

/** The checked arguments of `simulate`. */
export interface SimulateArguments extends Record<Role, readonly ScanFile[]> {
  answers: ReadonlyMap<string, WebhookClient>
  settings: Omit<SimulationInput, Role>
  errors: readonly InputError[]
}

export async function play(
  given: SimulateArguments,
  checkpoint?: () => Promise<void>,
): Promise<SimulationReport> {
  const { answers, settings } = given
  const { input, policyFiles, errors } = readInputs(given)
  if (errors.length > 0) return buildReport([], errors)

  const others = answers.get('*') ?? unanswered
  const definitions = [...input.cluster, ...input.manifests]
    .map(({ object }) => object)
    .filter(({ kind }) => kind === 'CustomResourceDefinition')
  const own =
    policyFiles[0] &&
    (await (
      await import('./engine-webhooks.ts')
    ).createEngineWebhooks(policyFiles, { ...settings, definitions }, others))
  if (own?.errors.length) return buildReport([], own.errors)
  const cluster = [...input.cluster, ...(own?.configurations ?? [])]
  checkWebhookNames(answers.keys(), [...cluster, ...input.old, ...input.manifests])

  // An answer for `*` must not disable the Kyverno policies.
  const answer: WebhookClient = async (call) => {
    await checkpoint?.()
    return (answers.get(call.webhook) ?? own?.answer ?? others)(call)
  }
  const onRequest = () => {
    own?.startRequest()
    return checkpoint?.()
  }
  const ports = { answer, startedAt: Date.now(), random: Math.random }
  const played = await simulate({ ...settings, ...input, cluster, onRequest }, ports)
  return buildReport(played.simulations, played.errors, own?.notes())
}

function readInputs(given: SimulateArguments) {
  const read = (role: Role) =>
    given[role].map((file) => ({ ...file, ...readObjects(file.name, file.text) }))
  const [manifests, cluster, old] = [read('manifests'), read('cluster'), read('old')]
  const input = { manifests: served(manifests), cluster: served(cluster), old: served(old) }
  const files = [...manifests, ...cluster, ...old]
  const errors = [given, ...files].flatMap((each) => each.errors)
  errors.push(...findUnrendered(files.flatMap(({ objects }) => objects)))
  if (errors.length === 0 && input.manifests.length === 0)
    errors.push({ message: 'the manifests contain no object to submit' })
  for (const { locate } of old.flatMap(({ objects }) => objects.filter(isKyvernoDocument)))
    errors.push({ message: 'a Kyverno policy belongs in the option with', place: locate?.('kind') })
  return {
    input,
    errors,
    policyFiles: files.filter(({ objects }) => objects.some(resemblesKyvernoDocument)),
  }
}

/** The objects that an API server knows about. */
function served(files: readonly { objects: InputObject[] }[]): InputObject[] {
  return files.flatMap(({ objects }) => objects).filter((each) => !isKyvernoDocument(each))
}

function buildReport(
  simulations: readonly Simulation[],
  errors: readonly InputError[],
  notes: readonly string[] = [],
): SimulationReport {
  const data = toSimulationData(simulations, notes)
  const verdict = errors.length > 0 && data.verdict === 'admitted' ? 'undecided' : data.verdict
  return toPlainJson({ ...data, verdict, faults: errors })
}
