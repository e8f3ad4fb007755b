import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { isWithin, resolveRealPath, statIfThere } from '#cli/files/paths.ts'
import type { FoundChart } from '#cli/sources/charts.ts'
import { MIB } from '#shared/limits/units.ts'
import { parseMetadata } from './metadata.ts'

/** A real Chart.yaml has a few KiB. */
const MAX_METADATA_BYTES = MIB

/** Helm's rule for the name of a release. */
export const RELEASE_NAME =
  /^(?=.{1,53}$)[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/

export interface RootChart extends FoundChart {
  /** The name of its release, unless the user gives one. */
  release: string
}

/** Undefined for a library chart, or one with nothing to render. One that cannot be read is a root. */
export function toRootChart(chart: FoundChart): RootChart | undefined {
  const has = (name: string) => existsSync(path.join(chart.folder.absolute, name))
  const text = readMetadata(chart)
  const { name, isLibrary } = parseMetadata(text ?? '')
  const isEmpty =
    text !== undefined &&
    !text.includes('dependencies') &&
    !['templates', 'charts', 'requirements.yaml'].some(has)
  if (isLibrary || isEmpty) return undefined
  return { ...chart, release: RELEASE_NAME.test(name) ? name : 'release-name' }
}

function readMetadata({ folder, repository }: FoundChart): string | undefined {
  const file = resolveRealPath(path.join(folder.absolute, 'Chart.yaml'))
  const stats = statIfThere(file)
  if (!isWithin(file, repository) || !stats?.isFile() || stats.size > MAX_METADATA_BYTES)
    return undefined
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return undefined
  }
}
