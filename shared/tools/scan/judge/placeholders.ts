import type { JsonObject } from '../../../json.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import { splitFieldPath } from '../../apiserver/input/objects.ts'
import { type FieldError, fieldErrorText } from '../../apiserver/status.ts'
import { formatField } from '../names.ts'
import type { PolicyJudgement, UnplacedFinding } from '../ports.ts'
import { describeVariable, type FluxSubstitution, listVariables } from '../read/flux.ts'
import { fillPlaceholders, type Placeholder } from '../read/placeholders.ts'
import { API_SERVER, type FieldSteps } from '../report.ts'
import { type GuessedFields, withWatchedFields } from './watch.ts'

/** Each watched field copies its parents, so an object with more is watched from its top. */
const MAX_WATCHED_FIELDS = 200

/** The fields that the API server fills in from another, by the last steps of its path. */
const DERIVED: readonly [from: string, stepsFromEnd: number, to: string][] = [
  ['stringData', 2, 'data'],
  ['limits', 2, 'requests'],
  ['image', 1, 'imagePullPolicy'],
  ['port', 1, 'targetPort'],
]

/** What Pod Security, LimitRanger and ResourceQuota decide by. */
const READ_BY_PLUGINS = /^(securityContext|resources|host[A-Z]\w*)$/

/** The fields whose value decides which of their neighbours are allowed. */
const DISCRIMINATOR = /^(type|kind|operator|(dns|restart|ipFamily|externalTraffic)Policy)$/

/** The placeholders of one request's object, and what they mean for its verdicts. */
export class Placeholders {
  readonly #written: readonly Placeholder[]
  /** With the fields that the API server derives from them. */
  readonly #all: readonly Placeholder[]
  /** A controller may copy a variable to another field, such as the name of a Pod. */
  readonly #variables: ReadonlyMap<string, Placeholder>
  readonly #isInherited: boolean

  constructor(written: readonly Placeholder[], owner?: Placeholders) {
    this.#written = written
    this.#all = written.flatMap((each) => [each, ...listDerived(each)])
    this.#variables = owner
      ? owner.#variables
      : new Map(written.flatMap((each) => each.variables.map((name) => [name, each] as const)))
    this.#isInherited = owner !== undefined
  }

  /** The placeholders of the object that a controller makes from this path. */
  inTemplate(template: FieldSteps): Placeholders {
    const inside = this.#written.flatMap((each) => {
      const { path } = each
      if (startsWith(path, ['metadata', 'namespace'])) return [each]
      return startsWith(path, template) ? [{ ...each, path: path.slice(template.length) }] : []
    })
    return new Placeholders(inside, this)
  }

  /** For the Pod of a custom workload. Only its schema may tell that a variable stands for a boolean. */
  inPod(pod: JsonObject, kind: ServedKind, template: FieldSteps) {
    const variables = new Map([...this.#variables].map(([name, each]) => [name, describe(each)]))
    const settings = { flux: undefined, unknownValues: { variables }, kind, isStored: true }
    const { object, placeholders } = fillPlaceholders(pod, settings)
    const inherited = this.inTemplate(template)
    if (!placeholders.some(({ isReplaced }) => isReplaced)) return { object, open: inherited }
    const decided = inherited.#written.filter((each) => each.reason && each.variables.length === 0)
    return { object, open: new Placeholders([...placeholders, ...decided]) }
  }

  listGuesses(): GuessedFields[] {
    const isCoarse = this.#all.length > MAX_WATCHED_FIELDS
    return this.#all.map((each) => {
      const path = isCoarse ? each.path.slice(0, 1) : each.path
      // A list of texts is watched as a whole.
      const last = path.findLastIndex((step) => typeof step === 'string')
      const keys = last < 0 ? ['metadata', 'spec'] : [String(path[last])]
      const parent = path.slice(0, Math.max(last, 0))
      return { parent, keys, unknownReason: describe(each), areKeysKnown: !each.isReplaced }
    })
  }

  /** Finds the placeholder that may have caused an error of the API server's validation. */
  findCause(error: FieldError, object: JsonObject): Placeholder | undefined {
    const path = splitFieldPath(error.path, object)
    const quoted = this.#findQuoted(fieldErrorText(error))
    // An error that quotes the key of a map is about the key.
    const isAboutKey = error.type === 'Invalid value' && error.value === JSON.stringify(path.at(-1))
    if (isAboutKey || error.path === '') return quoted
    return quoted ?? this.#all.find((each) => mayCause(each, path, error))
  }

  /** Makes a refusal unknown if a placeholder may have caused it, and adds what cannot be validated. */
  reviseServer(
    findings: readonly UnplacedFinding[],
    excused: readonly Placeholder[],
  ): UnplacedFinding[] {
    const open = new Set([...excused, ...this.#written.filter(({ isValidated }) => isValidated)])
    const kept = findings.filter(({ verdict, check, message }) => {
      const isPlugin = verdict === 'fail' && check !== 'validation'
      const cause =
        this.#findQuoted(message) ?? (isPlugin ? this.#written.find(isReadByPlugins) : undefined)
      if (cause && verdict !== 'warn') open.add(cause)
      return cause === undefined
    })
    const [first] = open
    // The workload is unknown already, unless only its Pod depends on the value.
    const isTold = this.#isInherited && [...open].every(({ isValidated }) => isValidated)
    if (first === undefined || isTold) return kept
    const fields = [...open].slice(0, MAX_WATCHED_FIELDS).map(({ path }) => ({ path }))
    return [
      ...kept,
      {
        verdict: 'unknown',
        policy: API_SERVER,
        check: 'validation',
        message: describe(first),
        fields,
      },
    ]
  }

  /** The engine reads the images itself, which no watch sees. */
  revisePolicy(judgement: PolicyJudgement): PolicyJudgement {
    if (judgement.verdict !== 'fail' && judgement.verdict !== 'warn') return judgement
    const isImage = ({ path }: Placeholder) =>
      path.at(-1) === 'image' && judgement.fields.some((field) => startsWith(field.path, path))
    const cause = this.#findQuoted(judgement.message) ?? this.#written.find(isImage)
    if (cause === undefined) return judgement
    return { ...judgement, verdict: 'unknown', message: describe(cause), fields: [] }
  }

  #findQuoted(message: string): Placeholder | undefined {
    return listVariables(message)
      .map((name) => this.#variables.get(name))
      .find(Boolean)
  }
}

function describe({ variables: [name], path, reason }: Placeholder): string {
  if (reason !== undefined) return reason
  return name === undefined
    ? `it depends on ${formatField(path)}, which SOPS has encrypted; scan the output of "sops decrypt"`
    : describeVariable(name)
}

function listDerived(placeholder: Placeholder): Placeholder[] {
  const { path } = placeholder
  return DERIVED.filter(([from, steps]) => path.at(-steps) === from).map(([, steps, to]) => ({
    ...placeholder,
    path: path.with(-steps, to),
  }))
}

function isReadByPlugins({ path }: Placeholder): boolean {
  return path.some((step) => READ_BY_PLUGINS.test(String(step)))
}

/** Besides its own field, a value can break a rule that compares it with another. */
function mayCause(
  { path, isReplaced, isKey }: Placeholder,
  field: FieldSteps,
  { type }: FieldError,
): boolean {
  if (isKey) return false
  if (startsWith(path, field) || startsWith(field, path)) return true
  const [parent, key] = [path.slice(0, -1), String(path.at(-1))]
  if (key === 'name' && path.length > 2) return type === 'Not found'
  if (DISCRIMINATOR.test(key)) return parent.length > 0 && startsWith(field, parent)
  if (!isReplaced) return false
  if (path.at(-3) === 'resources') return startsWith(field, path.slice(0, -2))
  return field.length === path.length && startsWith(field, parent)
}

function startsWith(path: FieldSteps, start: FieldSteps): boolean {
  return start.every((step, index) => step === path[index])
}

/** Thousands of objects are judged with the same params. */
const paramGuesses = new WeakMap<JsonObject, GuessedFields[]>()

/** Wraps the params of a policy so that reading a placeholder marks the check unknown. */
export function watchParams(
  params: JsonObject,
  flux: FluxSubstitution | undefined,
  markUnknown: (reason: string) => void,
): JsonObject {
  let guesses = paramGuesses.get(params)
  if (guesses === undefined) {
    guesses = new Placeholders(
      fillPlaceholders(params, { flux, isStored: true }).placeholders,
    ).listGuesses()
    paramGuesses.set(params, guesses)
  }
  return guesses.length === 0 ? params : withWatchedFields(params, guesses, markUnknown)
}
