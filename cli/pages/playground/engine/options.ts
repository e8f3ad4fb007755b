import { NEWEST_MINOR, OLDEST_MINOR } from '#shared/cel/compile/profiles.ts'
import { parseDuration } from '#shared/cel/library/time.ts'
import { Duration } from '#shared/cel/values.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import type { SimulationInput } from '#shared/tools/apiserver/input/options.ts'
import { userNamed } from '#shared/tools/apiserver/input/user.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'
import { ASSUMED_MINOR } from '#shared/tools/apiserver/versions.ts'
import type { PlaygroundField, PlaygroundState, RequestOptionName } from '../state.ts'

const OPERATIONS = ['CREATE', 'UPDATE', 'DELETE', 'CONNECT'] as const
const PATCH_TYPES = ['strategic', 'merge', 'json', 'apply'] as const
const DRY_RUNS = ['server']
const VERSIONS = Array.from(
  { length: NEWEST_MINOR - OLDEST_MINOR + 1 },
  (_, index) => `1.${OLDEST_MINOR + index}`,
)

export const OPTION_CHOICES: Partial<Record<RequestOptionName, readonly string[]>> = {
  operation: OPERATIONS,
  patchType: PATCH_TYPES,
  dryRun: DRY_RUNS,
  kubernetes: VERSIONS,
}

/** What an empty field stands for, or how to fill it. */
export const OPTION_DEFAULTS: Record<RequestOptionName, string> = {
  operation: 'automatic',
  subresource: 'e.g. scale, exec',
  namespace: 'default',
  user: userNamed().username ?? '',
  groups: 'comma-separated',
  timeout: 'e.g. 10s',
  patchType: 'automatic',
  body: 'e.g. {command: [sh]}',
  dryRun: 'none',
  kubernetes: `default (1.${ASSUMED_MINOR} and later)`,
}

/** How the manifests are to be submitted. */
export function readOptions(state: PlaygroundState): {
  options: Omit<SimulationInput, 'manifests' | 'cluster'>
  errors: InputError[]
} {
  const reader = new FieldReader(state)
  const version = reader.choice('kubernetes', VERSIONS)
  const patch = reader.document('patch')
  const type =
    reader.choice('patchType', PATCH_TYPES) ?? (Array.isArray(patch) ? 'json' : 'strategic')
  const operation = reader.choice('operation', OPERATIONS)
  if (patch !== undefined && operation && operation !== 'UPDATE') {
    reader.refuse('patch', `a patch is an UPDATE, but the operation is ${operation}`)
  }
  const groups = state.groups?.split(',').map((group) => group.trim())
  const options = {
    operation,
    subresource: state.subresource,
    namespace: state.namespace,
    user: userNamed(state.user, groups?.filter(Boolean)),
    timeoutMs: reader.milliseconds('timeout'),
    patch: patch === undefined ? undefined : { type, body: patch },
    isServerSide: patch === undefined && type === 'apply',
    body: reader.map('body'),
    dryRun: reader.choice('dryRun', DRY_RUNS) !== undefined,
    minor: version === undefined ? undefined : Number(version.slice('1.'.length)),
  }
  return { options, errors: reader.errors }
}

/** Each method returns undefined for a field that is empty or has an error. */
class FieldReader {
  readonly errors: InputError[] = []
  readonly #state: PlaygroundState

  constructor(state: PlaygroundState) {
    this.#state = state
  }

  refuse(file: PlaygroundField, message: string): undefined {
    this.errors.push({ message, place: { file, line: 1, column: 1 } })
  }

  choice<Choice extends string>(
    name: PlaygroundField,
    choices: readonly Choice[],
  ): Choice | undefined {
    const text = this.#state[name]
    if (!text) return undefined
    return (
      choices.find((choice) => choice === text) ??
      this.refuse(name, `expected one of ${choices.join(', ')}`)
    )
  }

  milliseconds(name: PlaygroundField): number | undefined {
    const text = this.#state[name]
    if (!text) return undefined
    const duration = parseDuration(text)
    if (duration instanceof Duration && duration.ns > 0n) return Number(duration.ns) / 1e6
    return this.refuse(name, 'expected a positive duration, such as 10s or 500ms')
  }

  document(name: PlaygroundField): JsonValue | undefined {
    const { documents, errors } = readInputDocuments(name, this.#state[name] ?? '')
    this.errors.push(...errors)
    return documents.length > 1 ? this.refuse(name, 'expected one document') : documents[0]?.value
  }

  map(name: PlaygroundField): JsonObject | undefined {
    const value = this.document(name)
    return value === undefined || isJsonObject(value) ? value : this.refuse(name, 'expected a map')
  }
}
