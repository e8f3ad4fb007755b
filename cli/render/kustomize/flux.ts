import path from 'node:path'
import { FLUX_GROUP, findKustomizationFiles } from '#cli/common/gitops/kustomizations.ts'
import { toPathFromTop } from '#cli/common/gitops/repository.ts'
import { isWithin, statIfThere } from '#cli/files/paths.ts'
import type { SourceFile } from '#cli/sources/gather.ts'
import { fieldAt, getName, objectAt, stringAt, withFields } from '#shared/json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { toYaml } from './files.ts'
import { findKey } from './guard.ts'
import type { Variables } from './variables.ts'

const KINDS: ReadonlySet<string> = new Set(['Kustomization'])

/** The source that `flux bootstrap` makes for the repository itself. */
export const OWN_SOURCE = 'GitRepository/flux-system'

/** Flux leaves out the first two, and nobody commits the third. */
const NEVER_APPLIED = ['.github', '.circleci', 'node_modules']

/** The fields of a Flux Kustomization that change what it builds. */
const CHANGING_FIELDS = [
  'targetNamespace',
  'namePrefix',
  'nameSuffix',
  'components',
  'ignoreMissingComponents',
  'patches',
  'patchesStrategicMerge',
  'patchesJson6902',
  'images',
  'commonMetadata',
  'postBuild',
]

/** A Kustomization of Flux: it builds a path of a source, with changes of its own. */
export interface FluxKustomization {
  name: string
  namespace: string
  /** The file that it is written in, unless it is rendered. */
  file: string | undefined
  /** The kind and name of its `sourceRef`. Empty without one. */
  source: string
  sourceNamespace: string
  path: string
  /** A part of its spec. */
  changes: JsonObject
  /** The key of the unit (a kustomization's output or a plain file) that contains it. */
  holder?: string
  /** Present once its `substituteFrom` is looked up, in the cluster of this name. */
  variables?: Variables
  cluster?: string
}

export function listFluxKustomizations({ name, text, real }: SourceFile): FluxKustomization[] {
  if (!text.includes(FLUX_GROUP)) return []
  return [...readManifests({ name, text }, KINDS)].flatMap((each) =>
    'object' in each ? (toFluxKustomization(each.object, real && name) ?? []) : [],
  )
}

export function toFluxKustomization(
  object: JsonObject,
  file?: string,
): FluxKustomization | undefined {
  if (!stringAt(object, 'apiVersion').startsWith(FLUX_GROUP)) return undefined
  const spec = objectAt(object, 'spec')
  const changes = CHANGING_FIELDS.flatMap((name) => (spec[name] ? [[name, spec[name]]] : []))
  const namespace = stringAt(object, 'metadata', 'namespace')
  return {
    name: getName(object),
    namespace,
    file,
    source: ['kind', 'name'].flatMap((key) => stringAt(spec, 'sourceRef', key) || []).join('/'),
    sourceNamespace: stringAt(spec, 'sourceRef', 'namespace') || namespace,
    path: toPathFromTop(stringAt(spec, 'path')),
    changes: Object.fromEntries(changes),
  }
}

/** Returns a test for the hidden folders that hold a path of Flux, or that one takes in. */
export function createHiddenFilter(
  files: readonly ScanFile[],
  repositories: readonly string[],
): (real: string) => boolean {
  const applied = files
    .flatMap(listFluxKustomizations)
    .filter((each) => each.path !== '' || each.source === OWN_SOURCE)
    .flatMap((each) => repositories.map((repository) => path.join(repository, each.path)))
  const whole = applied.filter((folder) => findKustomizationFiles(folder).length === 0)
  return (real) =>
    applied.some((folder) => isWithin(folder, real)) ||
    (!NEVER_APPLIED.includes(path.basename(real)) && whole.some((folder) => isWithin(real, folder)))
}

/** Edits a kustomization as Flux does before it builds the folder. */
export function applyChanges(written: JsonObject, changes: JsonObject, folder: string): JsonObject {
  const amended = { ...written }
  const set = (name: string, value: JsonValue | undefined) => {
    if (value !== undefined) amended[findKey(amended, name)] = value
  }
  const get = (name: string) => toList(amended[findKey(amended, name)])
  const append = (name: string, items: readonly JsonValue[]) => {
    if (items.length > 0) set(name, [...get(name), ...items])
  }
  set('namespace', changes.targetNamespace)
  set('namePrefix', changes.namePrefix)
  set('nameSuffix', changes.nameSuffix)
  const isKept = (component: JsonValue) =>
    !changes.ignoreMissingComponents || statIfThere(path.join(folder, String(component)))
  append('components', toList(changes.components).filter(isKept))
  append('patches', toList(changes.patches))
  append('patchesStrategicMerge', toList(changes.patchesStrategicMerge).map(toYaml))
  append(
    'patchesJson6902',
    toList(changes.patchesJson6902).map((each) => ({
      target: objectAt(each, 'target'),
      patch: toYaml(fieldAt(each, 'patch') ?? []),
    })),
  )
  for (const image of toList(changes.images).filter(isJsonObject)) {
    const images = get('images')
    const index = images.findIndex((each) => fieldAt(each, 'name') === image.name)
    if (index < 0) append('images', [image])
    else set('images', images.with(index, mergeImage(objectAt(images[index]), image)))
  }
  append('transformers', [
    ...toMetadataTransformer('LabelTransformer', 'labels', changes),
    ...toMetadataTransformer('AnnotationsTransformer', 'annotations', changes),
  ])
  return amended
}

/** A new tag drops the old digest, and a new digest the old tag. */
function mergeImage(old: JsonObject, image: JsonObject): JsonObject {
  const { newTag, digest } = image.newTag || image.digest ? image : old
  return withFields({ ...old, ...image }, { newTag, digest })
}

/** Unlike `commonLabels`, `commonMetadata` leaves selectors and Pod templates alone. */
function toMetadataTransformer(kind: string, field: string, changes: JsonObject): string[] {
  const values = fieldAt(changes, 'commonMetadata', field)
  if (!values) return []
  const fieldSpecs = [{ path: `metadata/${field}`, create: true }]
  const metadata = { name: 'flux-common-metadata' }
  return [toYaml({ apiVersion: 'builtin', kind, metadata, [field]: values, fieldSpecs })]
}

function toList(value: JsonValue | undefined): JsonValue[] {
  return Array.isArray(value) ? value : value ? [value] : []
}
