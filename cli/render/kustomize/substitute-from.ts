import { fromBase64 } from '#shared/bytes.ts'
import { getName, objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject, JsonValue } from '#shared/json.ts'
import { grouped } from '#shared/tools/grouped.ts'
import type { ScanFile } from '#shared/tools/scan/input.ts'
import { listManifests } from '#shared/tools/scan/read/manifests.ts'
import { type Cluster, findClusters, type Unit } from './clusters.ts'
import type { FluxKustomization } from './flux.ts'
import type { Variable, Variables } from './variables.ts'

/** A valid variable name. Flux builds nothing if a ConfigMap or Secret has any other key. */
const NAME = /^[A-Za-z_]\w*$/

/** A value that SOPS has encrypted, or that has a variable of its own. */
const UNREADABLE = /ENC\[AES256_GCM,|\$\{/

/** A value of undefined is unknown. */
type Data = ReadonlyMap<string, string | undefined>

/** Looks up the ConfigMaps and Secrets of `postBuild.substituteFrom`. */
export class VariableSources {
  readonly #policies: readonly ScanFile[]
  readonly #isComplete: boolean
  readonly #indexes = new WeakMap<ScanFile, Map<string, JsonObject[]>>()

  constructor(policies: readonly ScanFile[], isComplete: boolean) {
    this.#policies = policies
    this.#isComplete = isComplete
  }

  /** Returns the Flux Kustomizations of the units, with their variables in each of their clusters. */
  resolve(
    units: readonly Unit[],
    targets: ReadonlyMap<string, readonly string[]>,
  ): FluxKustomization[] {
    const clusters = findClusters(units, targets)
    const unclaimed = units.filter((unit) => !clusters.some((each) => each.units.has(unit)))
    const inCluster = (flux: FluxKustomization, unit: Unit, cluster: Cluster) => {
      const scopes = [[unit], [...cluster.units], unclaimed].map((all) => all.map((it) => it.file))
      return { ...flux, variables: this.#readVariables(flux, scopes), cluster: cluster.name }
    }
    return units.flatMap((unit) =>
      unit.flux.flatMap((flux) =>
        hasSubstituteFrom(flux)
          ? clusters.filter((each) => each.units.has(unit)).map((it) => inCluster(flux, unit, it))
          : flux,
      ),
    )
  }

  /** Later sources override earlier ones, so a missing source makes all earlier values unknown. */
  #readVariables({ changes, namespace }: FluxKustomization, scopes: ScanFile[][]): Variables {
    const values = new Map<string, Variable>()
    let hasOthers = false
    for (const { kind, name, optional } of objectsAt(changes, 'postBuild', 'substituteFrom')) {
      const data = this.#find(`${kind} ${namespace}/${name}`, scopes)
      if (data === undefined && optional === true && this.#isComplete) continue
      if (data === undefined || [...data.keys()].some((key) => !NAME.test(key))) {
        values.clear()
        hasOthers = true
      } else for (const [key, text] of data) values.set(key, { text, isSecret: kind === 'Secret' })
    }
    return { values, hasOthers }
  }

  /**
   * Reads the object from the first scope that has it. The files of `--policies` supply a missing
   * object, or its unknown values.
   */
  #find(id: string, scopes: ScanFile[][]): Data | undefined {
    const given = this.#read(id, this.#policies)
    const found = scopes.map((files) => this.#read(id, files)).find(Boolean)
    if (found === undefined) return given
    return new Map([...found].map(([key, text]) => [key, text ?? given?.get(key)]))
  }

  /** If the files define the object several times, only values on which all agree are known. */
  #read(id: string, files: readonly ScanFile[]): Data | undefined {
    const versions = files.flatMap((file) => this.#index(file).get(id) ?? []).map(readData)
    if (versions.length === 0) return undefined
    const entries = versions.flatMap((data) => [...data])
    const isAgreed = (key: string, text?: string) => versions.every((it) => it.get(key) === text)
    return new Map(entries.map(([key, text]) => [key, isAgreed(key, text) ? text : undefined]))
  }

  #index(file: ScanFile): Map<string, JsonObject[]> {
    let index = this.#indexes.get(file)
    if (index === undefined) {
      const objects = listManifests([file], ['ConfigMap', 'Secret']).map(({ object }) => object)
      index = grouped(
        objects.filter(({ apiVersion }) => apiVersion === 'v1'),
        (each) => `${each.kind} ${stringAt(each, 'metadata', 'namespace')}/${getName(each)}`,
      )
      this.#indexes.set(file, index)
    }
    return index
  }
}

export function hasSubstituteFrom({ changes }: FluxKustomization): boolean {
  return objectsAt(changes, 'postBuild', 'substituteFrom').length > 0
}

function readData(object: JsonObject): Data {
  const data = Object.entries(objectAt(object, 'data'))
  const entries =
    object.kind === 'Secret'
      ? [
          ...data.map(([key, value]) => [key, decode(value)] as const),
          ...Object.entries(objectAt(object, 'stringData')),
        ]
      : data
  return new Map(
    entries.map(([key, value]) => [
      key,
      typeof value === 'string' && !UNREADABLE.test(value) ? value : undefined,
    ]),
  )
}

function decode(value: JsonValue): string | undefined {
  const bytes = typeof value === 'string' ? fromBase64(value.replaceAll('\n', '')) : undefined
  return bytes && new TextDecoder().decode(bytes)
}
