import { isRecord } from '#shared/json.ts'
import { parseYaml } from '#shared/yaml.ts'

export interface ChartDependency {
  name: string
  alias: string
  version: string
  repository: string
}

/** What Chart.yaml says. A missing value is empty. */
export interface ChartMetadata {
  name: string
  isLibrary: boolean
  dependencies: ChartDependency[]
}

/** Reads Chart.yaml, then requirements.yaml over it. Damage is left for helm to report. */
export function parseMetadata(...texts: string[]): ChartMetadata {
  const { name, type, dependencies } = Object.assign({}, ...texts.map(parseMapping))
  const listed = Array.isArray(dependencies) ? dependencies.filter(isRecord) : []
  return {
    name: asString(name),
    isLibrary: type === 'library',
    dependencies: listed.map((each) => ({
      name: asString(each.name),
      alias: asString(each.alias),
      version: asString(each.version),
      repository: asString(each.repository),
    })),
  }
}

function parseMapping(text: string): Record<string, unknown> {
  try {
    const [value] = parseYaml(text, { keepsText: true, repeats: 'any' })
    return isRecord(value) ? value : {}
  } catch {
    return {}
  }
}

function asString(value: unknown): string {
  return typeof value === 'string' ? value : ''
}
