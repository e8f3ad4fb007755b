import { createHash } from 'node:crypto'
import type { FoundChart } from '#cli/sources/charts.ts'
import type { JsonObject } from '#shared/json.ts'
import type { RemoteChart } from '../remote/store.ts'

/** Values as a text, or as the name of a file in the chart. */
export type ValuesFile = { name: string; text: string } | { name: string; isOptional: boolean }

/** One value that wins over all files, as with `--set`, `--set-string` or `--set-file`. */
export type Parameter = { path: string } & ({ value: string; isString: boolean } | ValuesFile)

/** How one chart would be installed. It is plain data, so equal releases are rendered once. */
export interface Release {
  chart: FoundChart | RemoteChart
  name: string
  namespace: string
  /** Later files win. */
  values: ValuesFile[]
  parameters?: Parameter[]
  /** True if the chart's own values.yaml does not count. */
  replacesValues?: boolean
  /** What the controller puts after a `+` in the chart's version. */
  build?: string
  skips?: Partial<Record<'crds' | 'tests' | 'hooks' | 'schema', boolean>>
  /** What the chart is told instead of the cluster's version and APIs. */
  kubeVersion?: string
  apiVersions?: string[]
  /** The `kustomize` of each of Flux's post-renderers. */
  postRenderers?: JsonObject[]
  postRendersHooks?: boolean
}

/** A short text that is equal for equal plain data. */
export function toKey(data: unknown): string {
  return createHash('sha256').update(toText(data)).digest('base64')
}

export function toText(data: unknown): string {
  return JSON.stringify(data, (_, each) => (typeof each === 'bigint' ? `${each}n` : each))
}
