import { ADMISSION_GROUP, CONFIGURING_GROUPS } from '../api-version.ts'
import type { ChainContext, ClusterState } from '../context.ts'
import { nameOf, stringAt } from '../fields.ts'
import { loadCatalog, TYPES_MINOR } from '../kinds/load.ts'
import { IN_TREE_PLUGINS } from '../kinds/plugins/all.ts'
import { mutatingPolicies } from '../policies/mutating.ts'
import { validatingPolicies } from '../policies/validating.ts'
import type { InputError } from '../source.ts'
import { fieldErrorText, invalid } from '../status.ts'
import type { AdmissionChain, ChainOptions, LoadedChain } from '../types.ts'
import { hooksOf } from '../webhooks/hook.ts'
import { admitRequest } from './admit.ts'
import { type ClusterEntry, clusterStateOf } from './cluster.ts'
import { readEntries } from './entries.ts'
import { RequestRun } from './run.ts'
import type { ChainStages } from './stages.ts'
import { asStored, creationOf, pastContext } from './stored.ts'
import { objectErrors } from './validation.ts'

/** Settings that v1beta1 allowed, which an old cluster may still have. */
const LEGACY =
  /^webhooks\[\d+\]\.(name: Duplicate value|sideEffects: Unsupported value: "(Some|Unknown)")/

/** Builds the admission chain of a cluster from its objects. */
export async function loadChain(options: ChainOptions): Promise<LoadedChain> {
  const { chain, errors } = await loadUsable(options)
  return errors.length > 0 ? { ok: false, errors } : { ok: true, chain }
}

/** The chain of the objects that an API server would store, and what is wrong with the others. */
export async function loadUsable(
  options: ChainOptions,
): Promise<{ chain: AdmissionChain; entries: ClusterEntry[]; errors: InputError[] }> {
  const { objects, minor = TYPES_MINOR, isComplete = false, plugins = [] } = options
  const definitions = objects
    .map(({ object }) => object)
    .filter(({ kind }) => kind === 'CustomResourceDefinition')
  const settings = { minor, isComplete, catalog: await loadCatalog({ minor, definitions }) }
  const { entries: given, errors: undecodable, dropped } = readEntries(objects, settings.catalog)
  const past = pastContext(clusterStateOf(given, settings), 0)
  const stored = given.map((entry) => ({
    ...entry,
    object: asStored(entry.object, entry.resource, past),
  }))
  const isDumped = (index: number) => stringAt(given[index]?.object, 'metadata', 'uid') !== ''
  const refused = stored.map((entry, index) => configurationErrors(entry, isDumped(index), past))
  const entries = stored.filter((_, index) => refused[index]?.length === 0)
  const cluster = clusterStateOf(entries, settings)
  const stages = { plugins: [...IN_TREE_PLUGINS, ...plugins], ...dynamicStages(entries, cluster) }
  const admit: AdmissionChain['admit'] = (request, ports, state = cluster) => {
    const run = new RequestRun(state, ports, request.timeoutMs)
    for (const text of dropped) run.assume(text)
    return admitRequest(request, stages, run)
  }
  return { chain: { cluster, admit }, entries, errors: [...refused.flat(), ...undecodable] }
}

/** Only objects that configure the chain must be valid. Other objects may be incomplete. */
function configurationErrors(
  { object, resource, locate }: ClusterEntry,
  isDumped: boolean,
  context: ChainContext,
): InputError[] {
  if (!CONFIGURING_GROUPS.includes(resource.gvr.group)) return []
  return objectErrors(creationOf(object, resource), context)
    .filter((error) => !(isDumped && LEGACY.test(fieldErrorText(error))))
    .map((error) => ({
      message: invalid(resource.kind.gvk, nameOf(object), [error]).message,
      place: locate?.(error.path, error.offset),
    }))
}

function dynamicStages(
  entries: readonly ClusterEntry[],
  cluster: ClusterState,
): Omit<ChainStages, 'plugins'> {
  const all = (kind: string) =>
    entries.filter(
      (each) => each.resource.gvr.group === ADMISSION_GROUP && each.object.kind === kind,
    )
  const bound = (kind: string) => [all(kind), all(`${kind}Binding`), cluster] as const
  return {
    mutatingPolicies: mutatingPolicies(...bound('MutatingAdmissionPolicy')),
    mutatingWebhooks: hooksOf(all('MutatingWebhookConfiguration'), 'mutate', cluster.minor),
    validatingPolicies: validatingPolicies(...bound('ValidatingAdmissionPolicy')),
    validatingWebhooks: hooksOf(all('ValidatingWebhookConfiguration'), 'validate', cluster.minor),
  }
}
