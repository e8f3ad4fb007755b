import { getName, objectsAt, stringAt, withFields } from '#shared/json/fields.ts'
import { isJsonEqual } from '#shared/json.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ScanFile, ScanManifest } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'

/** The objects that releases refer to. Each kind is read when the first release needs it. */
export class ObjectIndex {
  readonly #files: readonly ScanFile[]
  readonly #kinds = new Map<string, Map<string, { manifest: ScanManifest }[]>>()

  constructor(files: readonly ScanFile[]) {
    this.#files = files
  }

  /**
   * A repository with several clusters has several versions of an object. The one that is rendered
   * with the release counts, or else the one in the nearest folder around it.
   */
  find(
    kind: string,
    namespace: string,
    name: string,
    release: ScanManifest,
  ): ScanManifest | 'missing' | 'ambiguous' {
    const index = this.#read(kind)
    const scopes = listScopes(release)
    // An object without a namespace is in that of the release only if they are applied together.
    const keys = [
      ...scopes.map((scope) => `${namespace}/${name} ${scope}`),
      ...(getNamespace(release) ? [] : scopes).map((scope) => `/${name} ${scope}`),
    ]
    const holdsValues = kind === 'ConfigMap' || kind === 'Secret'
    const counts = ({ manifest }: { manifest: ScanManifest }) =>
      !holdsValues || !this.#isOfOtherCluster(manifest, release)
    const nearest = keys.map((key) => index.get(key)).find((each) => each?.some(counts))
    const [first, ...others] = nearest?.filter(counts) ?? []
    if (first === undefined) return 'missing'
    const getContent = ({ manifest }: typeof first) =>
      withFields(manifest.object, { metadata: undefined })
    const isAgreed = others.every((each) => isJsonEqual(getContent(each), getContent(first)))
    return isAgreed ? first.manifest : 'ambiguous'
  }

  /** A cluster has a release only once, so another apply with that release is another cluster's. */
  #isOfOtherCluster({ renderedFrom }: ScanManifest, release: ScanManifest): boolean {
    if (!renderedFrom || renderedFrom.name === release.renderedFrom?.name) return false
    const name = `${getNamespace(release)}/${getName(release.object)}`
    return this.#read(stringAt(release.object, 'kind')).has(`${name} apply ${renderedFrom.name}`)
  }

  #read(kind: string) {
    return this.#kinds.getOrInsertComputed(kind, () => {
      const entries = listManifests(this.#files, [kind]).flatMap((manifest) => {
        const name = `${getNamespace(manifest)}/${getName(manifest.object)}`
        return listScopes(manifest).map((scope) => ({ manifest, key: `${name} ${scope}` }))
      })
      return grouped(entries, ({ key }) => key)
    })
  }
}

function getNamespace({ object }: ScanManifest): string {
  return stringAt(object, 'metadata', 'namespace')
}

/** The apply or the file of a manifest, and then the folders around that. */
function listScopes({ renderedFrom, locate }: ScanManifest): string[] {
  const steps = (renderedFrom ?? locate([])).file.split('/')
  const folders = steps.map((_, at) => steps.slice(0, steps.length - at).join('/'))
  return [...(renderedFrom ? [`apply ${renderedFrom.name}`] : []), ...folders, '']
}

/** The APIs that a file defines or, with `countsUse`, that its objects are in. */
export function listApis(
  { name, text }: ScanFile,
  countsUse: boolean,
): [apiVersion: string, kind: string][] {
  const definitions = listManifests([{ name, text }], ['CustomResourceDefinition'])
  const defined = definitions.flatMap(({ object: { spec } }) =>
    objectsAt(spec, 'versions')
      .filter(({ served }) => served === true)
      .map((version): [string, string] => [
        `${stringAt(spec, 'group')}/${stringAt(version, 'name')}`,
        stringAt(spec, 'names', 'kind'),
      ]),
  )
  // Parsing every object once more would double the time of a large scan.
  const used = countsUse ? [...text.matchAll(/^apiVersion: (\S+\.\S+)\r?\nkind: (\w+)/gm)] : []
  return [
    ...defined,
    ...used.map(([, version = '', kind = '']): [string, string] => [version, kind]),
  ]
}
