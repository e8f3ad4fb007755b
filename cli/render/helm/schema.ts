import { type ChartFile, ChartRefusal, mapFiles, toText, withContents } from './files.ts'

const SCHEMA_FILE = /(^|\/)values\.schema\.json$/i
const REFERENCES = ['$ref', '$dynamicRef', '$recursiveRef']

/** Helm has these built in. It loads any other `$schema` from its address. */
const KNOWN_DRAFT =
  /^https?:\/\/json-schema\.org\/(draft-0[467]\/|draft\/(2019-09|2020-12)\/)?schema#?$/

/**
 * Helm follows the references of a values schema to any URL or file, and no flag of Helm 3 and 4
 * alike stops it. Throws `ChartRefusal` if a schema refers to anything but itself.
 */
export function refuseOutsideSchemas(files: readonly ChartFile[]): void {
  for (const file of withContents(files).filter(({ name }) => SCHEMA_FILE.test(name))) {
    const where = file.isPacked ? `${file.name} in ${file.disk.name}` : file.disk.name
    const reference = findOutsideReference(parseSchema(file, where))
    if (reference !== undefined)
      throw new ChartRefusal(
        `${where} refers to ${JSON.stringify(reference)}, which helm would load`,
      )
  }
}

export function withoutSchemas(files: readonly ChartFile[]): ChartFile[] {
  return mapFiles(files, (file) => (SCHEMA_FILE.test(file.name) ? undefined : file))
}

function parseSchema(file: ChartFile, where: string): unknown {
  try {
    return JSON.parse(toText(file))
  } catch {
    throw new ChartRefusal(`${where} is not valid JSON`)
  }
}

/** Looks at every object, since a reference can make a schema of any of them. */
function findOutsideReference(schema: unknown): string | undefined {
  const pending: { value: unknown; base: string }[] = [{ value: schema, base: '' }]
  for (const { value, base: inherited } of pending) {
    if (typeof value !== 'object' || value === null) continue
    const members = new Map<string, unknown>(Object.entries(value))
    const read = (keys: string[]) =>
      keys.map((key) => members.get(key)).filter((each) => typeof each === 'string')
    // Below an `$id`, even "#/a" is relative to that address.
    const base = (value === schema ? undefined : read(['$id', 'id']).find(isOutside)) ?? inherited
    const [outside] = [
      ...read(REFERENCES)
        .map((each) => (isOutside(each) ? each : base + each))
        .filter(isOutside),
      ...read(['$schema']).filter((each) => !KNOWN_DRAFT.test(each)),
    ]
    if (outside !== undefined) return outside
    for (const child of members.values()) pending.push({ value: child, base })
  }
  return undefined
}

function isOutside(reference: string): boolean {
  return reference !== '' && !reference.startsWith('#')
}
