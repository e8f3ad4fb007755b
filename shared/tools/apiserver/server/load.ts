import { getName, stringAt, withMetadata } from '../../../json/fields.ts'
import { isJsonEqual } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import { ADMISSION_GROUP, CONFIGURING_GROUPS } from '../api-version.ts'
import { type Catalog, mayHaveDefinition } from '../catalog.ts'
import type { ChainContext, ClusterState } from '../context.ts'
import { getDeprecationWarning } from '../kinds/deprecation.ts'
import { loadCatalog } from '../kinds/load.ts'
import { NotModelled } from '../kinds/newer.ts'
import { IN_TREE_PLUGINS } from '../kinds/plugins/all.ts'
import { mutatingPolicies } from '../policies/mutating.ts'
import { validatingPolicies } from '../policies/validating.ts'
import type { InputError, InputObject, InputPlace } from '../source.ts'
import {
  type FieldError,
  invalid,
  notFound,
  plainError,
  resourceText,
  StatusError,
} from '../status.ts'
import type {
  AdmissionChain,
  ChainOptions,
  ChainRequest,
  ChainResult,
  LoadedChain,
} from '../types.ts'
import {
  describeUnsupportedPolicy,
  formatUnsupportedPolicy,
  isUnsupportedPolicy,
} from '../unsupported-policies.ts'
import { ASSUMED_MINOR, withVersionAdvice } from '../versions.ts'
import { readHooks } from '../webhooks/hook.ts'
import { readBody } from './body.ts'
import {
  type ClusterEntry,
  createClusterState,
  getStorageKey,
  layerCatalogs,
  layerClusters,
} from './cluster.ts'
import { create } from './create.ts'
import { deleteCollection, deleteObject } from './delete.ts'
import { findMisspeltFields } from './misspelt.ts'
import { type RoutedRequest, route, toAttributes } from './route.ts'
import { RequestRun } from './run.ts'
import { type ChainStages, runMutation, runValidation } from './stages.ts'
import { readStored, withoutManagedFields } from './storage.ts'
import { asStored, pastContext, toCreateRequest } from './stored.ts'
import { update } from './update.ts'
import { objectErrors } from './validation.ts'

/** True for settings that v1beta1 allowed, which an old cluster may still have. */
function isLegacy({ path, type, value }: FieldError): boolean {
  if (/^webhooks\[\d+\]\.name$/.test(path)) return type === 'Duplicate value'
  if (/^webhooks\[\d+\]\.sideEffects$/.test(path))
    return type === 'Unsupported value' && (value === '"Some"' || value === '"Unknown"')
  return /^spec\.(preserveUnknownFields|validation|versions\[\d+\]\.schema)\b/.test(path)
}

export async function loadChain(options: ChainOptions): Promise<LoadedChain> {
  const { chain, errors } = await loadUsable(options)
  return errors.length > 0 ? { ok: false, errors } : { ok: true, chain }
}

/**
 * The chain of the objects that an API server would store, and what is wrong with the others. An
 * object for which `isSent` holds gets no error that its own request is going to get.
 */
export async function loadUsable(
  options: ChainOptions,
  isSent: (input: InputObject) => boolean = () => false,
): Promise<{ chain: AdmissionChain; entries: ClusterEntry[]; errors: InputError[] }> {
  const { objects, minor = ASSUMED_MINOR, isComplete = false, plugins = [], base } = options
  const definitions = objects
    .map(({ object }) => object)
    .filter(({ kind }) => kind === 'CustomResourceDefinition')
  const catalog =
    base && definitions.length === 0 ? base.catalog : await loadCatalog({ minor, definitions })
  const settings = {
    minor,
    isVersionAssumed: options.minor === undefined,
    isComplete,
    catalog: base && catalog !== base.catalog ? layerCatalogs(catalog, base.catalog) : catalog,
  }
  const {
    entries: given,
    errors: undecodable,
    dropped,
  } = readEntries(objects, settings.catalog, isSent)
  const past = pastContext(layerClusters(createClusterState(given, settings), base), 0)
  const stored = given.map((entry) => ({
    ...entry,
    object: asStored(entry.object, entry.resource, past),
  }))
  const isDumped = (index: number) => stringAt(given[index]?.object, 'metadata', 'uid') !== ''
  const refused = stored.map((entry, index) => configurationErrors(entry, isDumped(index), past))
  const entries = stored.filter((_, index) => refused[index]?.length === 0)
  const cluster = layerClusters(createClusterState(entries, settings), base)
  const stages = { plugins: [...IN_TREE_PLUGINS, ...plugins], ...dynamicStages(entries, cluster) }
  const admit: AdmissionChain['admit'] = (request, ports, state = cluster) => {
    const run = new RequestRun(state, ports, request.timeoutMs)
    for (const text of dropped) run.assume(text)
    return admitRequest(request, stages, run)
  }
  const unreported = stored.flatMap((entry, index) => (isSent(entry) ? [] : (refused[index] ?? [])))
  return { chain: { cluster, admit }, entries, errors: [...unreported, ...undecodable] }
}

/** Only objects that configure the chain must be valid. Other objects may be incomplete. */
function configurationErrors(
  { object, resource, locate, unknownFields = [] }: ClusterEntry,
  isDumped: boolean,
  context: ChainContext,
): InputError[] {
  if (!CONFIGURING_GROUPS.includes(resource.gvr.group)) return []
  const request = toCreateRequest(object, resource)
  const findErrors = (minor: number) => {
    try {
      return objectErrors(request, { ...context, cluster: { ...context.cluster, minor } })
    } catch (thrown) {
      // The cluster is said to have the object, so only a known error speaks against it.
      if (thrown instanceof NotModelled) return []
      throw thrown
    }
  }
  const errors = findErrors(context.cluster.minor).filter((error) => !(isDumped && isLegacy(error)))
  const { misspelt, others } = findMisspeltFields(unknownFields, errors)
  return [
    ...misspelt.map(({ path, hint }) => ({
      message: `${resource.kind.gvk.kind} ${JSON.stringify(getName(object))}: unknown field "${path}"${hint}`,
      place: locate?.(path),
    })),
    ...others.map((error) => ({
      message: withVersionAdvice(
        invalid(resource.kind.gvk, getName(object), [error]).message,
        context.cluster,
        (minor) => findErrors(minor).every(({ path }) => path !== error.path),
      ),
      place: locate?.(error.path, error.offset),
    })),
  ]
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
    mutatingWebhooks: readHooks(all('MutatingWebhookConfiguration'), 'mutate', cluster.minor),
    validatingPolicies: validatingPolicies(...bound('ValidatingAdmissionPolicy')),
    validatingWebhooks: readHooks(all('ValidatingWebhookConfiguration'), 'validate', cluster.minor),
  }
}

interface Entries {
  entries: ClusterEntry[]
  errors: InputError[]
  /** What has no effect here, but may be meant to: unknown fields, and policies that are not run. */
  dropped: string[]
}

/** Decodes the objects of a cluster. An object may be given twice only if both copies are equal. */
function readEntries(
  inputs: readonly InputObject[],
  catalog: Catalog,
  isSent: (input: InputObject) => boolean,
): Entries {
  const entries = new Map<string, ClusterEntry>()
  const errors: InputError[] = []
  const dropped: string[] = []
  for (const input of inputs) {
    const { object, locate } = input
    const subject = `${stringAt(object, 'kind') || 'object'} ${JSON.stringify(getName(object))}`
    try {
      const entry = decodeEntry(input, catalog)
      const key = `${resourceText(entry.resource.gvr)}/${getStorageKey(entry.object)}`
      const earlier = entries.get(key) ?? entry
      if (!isJsonEqual(earlier.object, entry.object)) {
        const other = at(earlier.locate?.('metadata.name'))
        const message = `${subject}: differs from another of the same name${other}`
        errors.push({ message, place: locate?.('metadata.name') })
        continue
      }
      entries.set(key, earlier)
      if (isUnsupportedPolicy(input))
        dropped.push(
          `${formatUnsupportedPolicy(input)}${at(locate?.('kind'))} has no effect: Countersign does not run this kind`,
        )
      for (const path of entry.unknownFields) {
        dropped.push(`the unknown field "${path}" of ${subject}${at(locate?.(path))} has no effect`)
      }
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      if (isSent(input)) continue
      const advice = isUnsupportedPolicy(input) ? `. ${describeUnsupportedPolicy(input)}` : ''
      errors.push({
        message: `${subject}: ${thrown.message}${advice}`,
        place: locate?.(thrown.path),
      })
    }
  }
  return { entries: [...entries.values()], errors, dropped }
}

function at(place: InputPlace | undefined): string {
  return place === undefined ? '' : ` at ${place.file}:${place.line}`
}

function decodeEntry({ object: written, locate }: InputObject, catalog: Catalog) {
  const [apiVersion, kind] = [stringAt(written, 'apiVersion'), stringAt(written, 'kind')]
  const resource = catalog.resourceOf(apiVersion, kind)
  if (resource === undefined) {
    const message = `no matches for kind "${kind}" in version "${apiVersion}"`
    const advice = mayHaveDefinition(apiVersion, catalog)
      ? 'a custom resource needs its CustomResourceDefinition'
      : 'check the spelling, and whether this version is still served'
    throw new DecodeError(`${message}; ${advice}`, 'kind')
  }
  const { object: decoded, unknownFields } = resource.kind.decode(written)
  if (getName(decoded) === '') throw new DecodeError('metadata.name: Required value', 'metadata')
  const namespace = stringAt(decoded, 'metadata', 'namespace') || 'default'
  const object = withMetadata(resource.kind.withDefaults(decoded), {
    namespace: resource.isNamespaced ? namespace : undefined,
  })
  return { object, locate, resource, unknownFields }
}

/** Runs one request through its handler. A `StatusError` becomes the verdict. */
async function admitRequest(
  request: ChainRequest,
  stages: ChainStages,
  run: RequestRun,
): Promise<ChainResult> {
  try {
    return run.succeeded(await handle(route(request, stages, run)))
  } catch (thrown) {
    if (thrown instanceof NotModelled) return run.undecided(thrown.message)
    if (thrown instanceof StatusError) return run.refused(thrown.status)
    if (thrown instanceof DecodeError) return run.refused(plainError(thrown.message).status)
    throw thrown
  }
}

/** Returns the HTTP status. */
async function handle(routed: RoutedRequest): Promise<number> {
  const deprecation = getDeprecationWarning(routed.parent.kind, routed.run.cluster.minor)
  if (deprecation) routed.run.warn(deprecation)
  const { operation } = routed.request
  const isCollection = operation === 'DELETE' && routed.name === ''
  if (operation !== 'CONNECT' && !isCollection) routed.run.limitToOneWrite()
  if (operation === 'CREATE') return create(readBody(routed), routed)
  if (operation === 'UPDATE') return update(routed)
  if (operation === 'GET') read(routed)
  else if (operation === 'CONNECT') await connect(routed)
  else await (isCollection ? deleteCollection(routed) : deleteObject(routed))
  return 200
}

function read(routed: RoutedRequest): void {
  const { resource, parent, name, run } = routed
  const stored = readStored(routed)
  if (stored === undefined) throw notFound(resource.gvr, name)
  if (resource === parent) run.object = withoutManagedFields(stored)
  run.end({ outcome: 'skipped', reason: 'admission does not see reads' })
}

/** Admission sees only the options, and runs before the API server looks for the Pod. */
async function connect(routed: RoutedRequest): Promise<void> {
  const { stages, run } = routed
  const attributes = toAttributes(routed, 'CONNECT', readBody(routed), null)
  await runMutation(stages, attributes, run)
  await runValidation(stages, { ...attributes, object: run.object }, run)
}
