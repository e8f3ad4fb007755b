import { fieldAt, stringAt } from '#shared/json/fields.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { toPathFromTop } from '../../sources/repository.ts'

const KINDS: ReadonlySet<string> = new Set(['Application'])
const GROUP = 'argoproj.io/'

/** A folder that an Application of Argo CD applies. */
export interface ArgoPath {
  path: string
  isRecursive: boolean
}

/**
 * The source may be another repository, and every one has a top folder, so that path is left out.
 * So are sources that do not apply their files as they are.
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
