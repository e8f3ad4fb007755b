import {
  defaulted,
  expression,
  flag,
  isPresent,
  listOf,
  object,
  oneOf,
  optional,
  own,
  required,
  type Shape,
} from './shape.ts'

// The fields that only a MutatingPolicy has.

/** The field of a mutation that holds the expression, by its `patchType`. */
export const PATCH_FIELDS = {
  ApplyConfiguration: 'applyConfiguration',
  JSONPatch: 'jsonPatch',
} as const

const patch = optional(object({ expression: required(expression) }))

/** Kyverno silently drops a mutation that lacks the expression of its type. */
const mutation = object(
  {
    patchType: required(oneOf('ApplyConfiguration', 'JSONPatch')),
    applyConfiguration: patch,
    jsonPatch: patch,
  },
  (fields, path, errors) => {
    for (const [type, name] of Object.entries(PATCH_FIELDS)) {
      if (own(fields, 'patchType') === type && !isPresent(fields, name))
        errors.add([...path, name], `Required value: patchType is ${type}`)
    }
  },
)

const targets: Shape<never> = (_, path, errors) =>
  errors.add(
    path,
    'mutating existing objects is not supported: Countersign changes only the object of an admission request',
    'POLICY_UNSUPPORTED',
  )

export const MUTATION_FIELDS = {
  mutations: defaulted(listOf(mutation), () => []),
  reinvocationPolicy: optional(oneOf('Never', 'IfNeeded')),
  targetMatchConstraints: optional(targets),
  targetMatchConditions: optional(targets),
}

/** Below `evaluation`. */
export const MUTATION_SETTINGS = {
  mutateExisting: optional(object({ enabled: optional(flag) })),
  skipBackgroundRequests: optional(flag),
  useServerSideApply: optional(flag),
}
