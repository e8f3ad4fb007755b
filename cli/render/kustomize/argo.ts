import { toPathFromTop } from '#cli/common/gitops/repository.ts'
import {
  fieldAt,
  listAt,
  objectAt,
  objectsAt,
  stringAt,
  stringsAt,
  withFields,
} from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { applyChanges } from './flux.ts'
import { findKey } from './guard.ts'

const KINDS: ReadonlySet<string> = new Set(['Application'])
const GROUP = 'argoproj.io/'

/** A folder that an Application of Argo CD applies. */
export interface ArgoPath {
  path: string
  isRecursive: boolean
}

/**
 * For a scan without `--render`. The source may be another repository, and every one has a top
 * folder, so that path is left out. So are sources that do not apply their files as they are.
 */
export function listArgoPaths({ name, text }: ScanFile): ArgoPath[] {
  if (!text.includes(GROUP)) return []
  return [...readManifests({ name, text }, KINDS)].flatMap((each) => {
    if (!('object' in each) || !stringAt(each.object, 'apiVersion').startsWith(GROUP)) return []
    const spec = fieldAt(each.object, 'spec')
    return [fieldAt(spec, 'sources') ?? fieldAt(spec, 'source')].flat().flatMap((source) => {
      const folder = toPathFromTop(stringAt(source, 'path'))
      const directory = (field: string) => fieldAt(source, 'directory', field)
      const isOther = fieldAt(source, 'plugin') ?? directory('include') ?? directory('exclude')
      return folder === '' || isOther
        ? []
        : { path: folder, isRecursive: directory('recurse') === true }
    })
  })
}

/** Edits a kustomization as Argo CD does, with `kustomize edit`, for the `kustomize` of a source. */
export function applyOverrides(written: JsonObject, given: JsonObject, folder: string): JsonObject {
  const key = (name: string) => findKey(written, name)
  const replaceNamed = (name: string, items: JsonObject[]) => [
    ...objectsAt(written, key(name)).filter((old) => items.every((it) => it.name !== old.name)),
    ...items,
  ]
  const images = stringsAt(given, 'images').map((each) =>
    parseImage(each, objectsAt(written, key('images'))),
  )
  const replicas = objectsAt(given, 'replicas').map((it) => ({ ...it, count: Number(it.count) }))
  const pairs = objectAt(given, 'commonLabels')
  const apart = given.labelWithoutSelector === true
  const labels = apart ? [{ pairs, includeTemplates: given.labelIncludeTemplates === true }] : []
  const edited = {
    ...written,
    [key('images')]: replaceNamed('images', images),
    [key('replicas')]: replaceNamed('replicas', replicas),
    [key('labels')]: [...listAt(written, key('labels')), ...labels],
    [key('commonLabels')]: { ...objectAt(written, key('commonLabels')), ...(apart ? {} : pairs) },
    [key('commonAnnotations')]: {
      ...objectAt(written, key('commonAnnotations')),
      ...objectAt(given, 'commonAnnotations'),
    },
  }
  const { namespace, namePrefix, nameSuffix, components, ignoreMissingComponents, patches } = given
  const asInFlux = {
    targetNamespace: namespace || undefined,
    namePrefix: namePrefix || undefined,
    nameSuffix: nameSuffix || undefined,
    components,
    ignoreMissingComponents,
    patches,
  }
  return applyChanges(edited, withFields({}, asInFlux), folder)
}

/** Reads `[NAME=]IMAGE[:TAG][@DIGEST]`. A part that is `*` keeps its value. */
function parseImage(text: string, written: readonly JsonObject[]): JsonObject {
  const [, replaced, image = '', newTag, digest] =
    /^(?:([^=]*)=)?([^@]*?)(?::([^:/@]*))?(?:@(.*))?$/s.exec(text) ?? []
  const name = replaced ?? image
  const old = written.find((each) => each.name === name)
  const parts = Object.entries({ newName: replaced && image, newTag, digest })
  const kept = parts.map(([field, value]) => [field, value === '*' ? old?.[field] : value])
  return withFields({ name }, Object.fromEntries(kept))
}
