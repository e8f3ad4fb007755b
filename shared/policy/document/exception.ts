import { namespacedMetadata } from './metadata.ts'
import { documentOf, evaluationMode, glob, matchConditions } from './schema.ts'
import {
  defaulted,
  listOf,
  listRule,
  mapOf,
  type ObjectOf,
  object,
  oneOf,
  optional,
  required,
  type Shape,
  text,
} from './shape.ts'

/** A non-empty string, with Kyverno's error message. */
function specified(what: string): Shape<string> {
  return (value, path, errors) => {
    const read = text(value, path, errors)
    return read === '' ? errors.add(path, `Invalid value: "": must specify ${what}`) : read
  }
}

const policyRefs = listRule(
  listOf(
    object({
      kind: required(specified('policy kind'), 'must specify policy kind'),
      name: required(specified('policy name'), 'must specify policy name'),
    }),
  ),
  (_refs, path, errors, count) => {
    if (count === 0) errors.add(path, 'Invalid value: []: must specify at least one policy ref')
  },
)

/** Epoch milliseconds of an RFC 3339 time. */
const time: Shape<number> = (value, path, errors) => {
  const read = text(value, path, errors)
  if (read === undefined) return undefined
  const found = parseTime(read)
  const example = 'must be a time such as 2027-01-31T00:00:00Z'
  return found ?? errors.add(path, `Invalid value: ${JSON.stringify(read)}: ${example}`)
}

const TIME =
  /^(\d{4})-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])T([01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.\d+)?(?:Z|[+-](?:[01]\d|2[0-3]):[0-5]\d)$/

function parseTime(written: string): number | undefined {
  const [, year, month, day] = TIME.exec(written) ?? []
  // The day before the first of the next month is the last of this one.
  const days = new Date(Date.UTC(Number(year), Number(month), 0)).getUTCDate()
  return day === undefined || Number(day) > days ? undefined : Date.parse(written)
}

const specFields = {
  policyRefs: required(policyRefs, 'must specify at least one policy ref'),
  matchConditions: defaulted(matchConditions, () => []),
  images: defaulted(listOf(nonEmpty(glob)), () => []),
  allowedValues: defaulted(listOf(text), () => []),
  reportResult: defaulted(oneOf('skip', 'pass'), () => 'skip' as const),
  expiresAt: optional(time),
  evaluationMode: optional(evaluationMode),
  properties: optional(mapOf(text)),
}

export type ExceptionSpec = ObjectOf<typeof specFields>

/** Rejects an empty pattern, which matches no image and must be a mistake. */
function nonEmpty(shape: Shape<string>): Shape<string> {
  return (value, path, errors) =>
    value === '' ? errors.add(path, 'Required value') : shape(value, path, errors)
}

/** The schema of a PolicyException. Its expressions are not checked here. */
export function exceptionDocument(defaultNamespace: string | undefined) {
  return documentOf(namespacedMetadata('PolicyException', defaultNamespace), object(specFields))
}
