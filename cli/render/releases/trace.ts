import { fieldAt, getName, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { isPolicyKind } from '#shared/policy/document/kinds.ts'
import { isNamespacedKind } from '#shared/policy/types.ts'
import { isKyvernoDocument } from '#shared/tools/apiserver/input/objects.ts'
import type { Rendering, ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { createHider } from '#shared/tools/scan/read/secrets.ts'
import type { Install } from './install.ts'
import { getManifestKey, pairManifests } from './pairs.ts'
import type { Plan } from './plan.ts'
import type { Effects } from './unknown-values.ts'
import type { ReleaseVariables } from './variables.ts'

/** These are shared between applies, where the labels of a release would set equal ones apart. */
const SHARED_KINDS = ['Namespace', 'CustomResourceDefinition']

interface Extras {
  effects?: Effects | undefined
  /** What the source renders without the release. Older baselines list those objects. */
  former?: readonly ScanFile[] | undefined
}

/** Makes a file a part of its release: in its namespace, with its labels and ignore comments. */
export function toReleaseFile(
  file: ScanFile,
  install: Install,
  plan: Plan,
  { effects, former }: Extras = {},
): ScanFile {
  const { from, variables } = plan
  const [release] = plan.manifests
  const substituted = listSubstitutedSecrets(plan)
  const secrets = new Map([
    ...[...variables.secrets].map((it) => [it, 'values'] as const),
    ...substituted,
  ])
  const { source } = install
  const isRemote = 'helm' in source && !('folder' in source.helm.chart)
  const { place } = from.release
  const names = former && listFormerNames(file, former)

  function trace(read: ScanManifest): ScanManifest {
    const manifest = file.rendered?.trace(read) ?? read
    const key = names || effects ? getManifestKey(manifest) : ''
    const installed = toInstalled(manifest.object, install)
    const object = variables.unmask(maskNames(installed, substituted, variables))
    const traced = {
      ...manifest,
      object,
      input: { ...manifest.input, object },
      directives: [...release.directives, ...manifest.directives],
      original: file.rendered ? manifest.original : manifest.object,
      secrets,
      withoutRelease: names?.get(key),
      unknownValues: { variables: variables.reasons, ...effects?.get(key) },
    }
    if (!isRemote) return traced
    // Nobody can open the templates of a remote chart, and its authors suppress nothing here.
    const locate = () => place
    return { ...traced, locate, input: { object, locate }, directives: release.directives }
  }
  const own = isRemote ? { sources: [], tracePlace: () => place } : file.rendered
  const parent = release.renderedFrom?.name
  const rendered: Rendering = {
    ...(own ?? { tracePlace: (it) => it }),
    from,
    parent,
    trace,
    secrets: [...variables.secrets],
  }
  const name = file.rendered ? from.name : file.name
  return { name, text: file.text, rendered, applier: install.applier }
}

/** The values of Secrets that Flux has put into the values of a release, with the names of their variables. */
export function listSubstitutedSecrets({ manifests, from }: Plan): Map<string, string> {
  const values = stringifyJson(fieldAt(manifests[0].object, 'spec', 'values') ?? null)
  const all = manifests.flatMap(({ secrets = [] }) => [...secrets])
  // A database user is often named after its release, whose name is no secret.
  return new Map(all.filter(([value]) => values.includes(value) && !from.name.includes(value)))
}

/** Reports and baselines print names, so a Secret's value in one becomes its variable again. */
function maskNames(
  object: JsonObject,
  secrets: ReadonlyMap<string, string>,
  variables: ReleaseVariables,
): JsonObject {
  let masked = object
  for (const [value, name] of secrets)
    for (const field of ['name', 'generateName', 'namespace']) {
      const text = stringAt(masked, 'metadata', field)
      if (createHider([value])(text) === text) continue
      const reason = `it depends on the Flux variable ${name}, which puts a Secret's value into a name; move the variable to a ConfigMap`
      masked = withMetadata(masked, {
        [field]: createHider([value], variables.add(name, reason))(text),
      })
    }
  return masked
}

/** The API server ignores the namespace of an object that has none. */
function toInstalled(object: JsonObject, { namespace, metadata = {} }: Install): JsonObject {
  const kind = stringAt(object, 'kind')
  if (SHARED_KINDS.includes(kind)) return object
  const placed = stringAt(object, 'metadata', 'namespace') || namespace
  // Kyverno's policies are shared too, and their loader refuses a namespace on a cluster-wide one.
  if (isKyvernoDocument({ object })) {
    const isClusterWide = isPolicyKind(kind) && !isNamespacedKind(kind)
    return withMetadata(object, { namespace: isClusterWide ? undefined : placed })
  }
  const added = Object.keys(metadata).map((field) => [
    field,
    { ...objectAt(object, 'metadata', field), ...objectAt(metadata, field) },
  ])
  return withMetadata(object, { namespace: placed, ...Object.fromEntries(added) })
}

function listFormerNames(file: ScanFile, former: readonly ScanFile[]) {
  const names = new Map<string, ScanManifest['withoutRelease']>()
  for (const [own, twin] of pairManifests(listManifests([file]), listManifests(former))) {
    if (twin === undefined) continue
    const [name, namespace] = [getName(twin.object), stringAt(twin.object, 'metadata', 'namespace')]
    names.set(getManifestKey(own), { name, namespace, apply: twin.renderedFrom?.name })
  }
  return names
}
