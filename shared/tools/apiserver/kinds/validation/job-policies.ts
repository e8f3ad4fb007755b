import type { JsonValue } from '../../../../json.ts'
import type { ObjectField } from './field.ts'
import { qualifiedNameErrors } from './names.ts'
import { internal, quoted } from './printed.ts'

const MAX_RULES = 20
const MAX_CONDITIONS = 20
const MAX_EXIT_CODES = 255
const MAX_INDEXES_BYTES = 64 * 1024

const SUCCESS_RULE = { SucceededIndexes: null, SucceededCount: null }
const FAILURE_RULE = {
  Action: '',
  OnExitCodes: { ContainerName: null, Operator: '', Values: null },
  OnPodConditions: { Type: '', Status: '' },
}

/** Either policy as the API server prints it. */
export function shownPolicy({ path, value }: ObjectField): JsonValue {
  return internal(value, { Rules: path.endsWith('successPolicy') ? SUCCESS_RULE : FAILURE_RULE })
}

export function checkFailurePolicy(spec: ObjectField): void {
  const pod = spec.at('template').at('spec')
  const containers = ['containers', 'initContainers'].flatMap((list) => [
    ...pod.at(list).column('name'),
  ])
  for (const rule of spec.at('podFailurePolicy').at('rules').atMost(MAX_RULES).items) {
    const action = rule.at('action')
    checkChoice(action, ['Count', 'FailIndex', 'FailJob', 'Ignore'])
    if (action.text === 'FailIndex' && !spec.has('backoffLimitPerIndex'))
      action.invalid('requires the backoffLimitPerIndex to be set')
    const [codes, conditions] = [rule.at('onExitCodes'), rule.at('onPodConditions')]
    if (codes.isSet) checkExitCodes(codes, containers)
    for (const condition of conditions.atMost(MAX_CONDITIONS).items) {
      condition.at('type').satisfies(qualifiedNameErrors)
      checkChoice(condition.at('status'), ['False', 'True', 'Unknown'])
    }
    if (codes.isSet && conditions.isFilled)
      rule.report(
        'Invalid value',
        'specifying both OnExitCodes and OnPodConditions is not supported',
      )
    if (!codes.isSet && !conditions.isFilled)
      rule.report('Invalid value', 'specifying one of OnExitCodes and OnPodConditions is required')
  }
}

function checkChoice(field: ObjectField, choices: string[]): void {
  field.require(`valid values: [${choices.map(quoted).join(' ')}]`)?.oneOf(...choices)
}

function checkExitCodes(codes: ObjectField, containers: readonly string[]): void {
  const [operator, container] = [codes.at('operator'), codes.at('containerName')]
  const values = codes.at('values')
  checkChoice(operator, ['In', 'NotIn'])
  if (!containers.includes(container.text))
    container.ifSet?.invalid(
      'must be one of the container or initContainer names in the pod template',
    )
  if (!values.isFilled) values.invalid('at least one value is required')
  const numbers = values.atMost(MAX_EXIT_CODES).items.map(({ number }) => number)
  const seen = new Set<number>()
  for (const code of values.items) {
    if (code.number === 0 && operator.text === 'In')
      code.invalid('must not be 0 for the In operator')
    if (seen.has(code.number)) code.duplicate()
    seen.add(code.number)
  }
  if (numbers.some((code, index) => code < (numbers[index - 1] ?? code)))
    values.invalid('must be ordered')
}

export function checkSuccessPolicy(spec: ObjectField): void {
  const policy = spec.at('successPolicy')
  const rules = policy.at('rules')
  if (spec.at('completionMode').text !== 'Indexed') {
    policy.invalid('requires indexed completion mode', shownPolicy(policy))
    return
  }
  rules.require('at least one rules must be specified when the successPolicy is specified')
  for (const rule of rules.atMost(MAX_RULES).items)
    checkSuccess(rule, spec.at('completions').number)
}

function checkSuccess(rule: ObjectField, completions: number): void {
  const [indexes, count] = [rule.at('succeededIndexes'), rule.at('succeededCount')]
  if (!indexes.isSet && !count.isSet)
    rule.missing('at least one of succeededCount or succeededIndexes must be specified')
  if (indexes.text.length > MAX_INDEXES_BYTES) indexes.tooLong(MAX_INDEXES_BYTES)
  const listed = countIndexes(indexes.text, completions)
  if (typeof listed === 'string') indexes.invalid(`error parsing succeededIndexes: ${listed}`)
  count.nonNegative()
  const atMost = (most: number, what: string) => {
    if (count.number > most)
      count.invalid(`must be less than or equal to ${most} (the number of ${what})`)
  }
  atMost(completions, 'specified completions')
  if (indexes.isSet)
    atMost(
      typeof listed === 'string' ? 0 : listed,
      'indexes in the specified succeededIndexes field',
    )
}

/** How many indexes a text such as `1,3-5` lists, or what is wrong with it. */
function countIndexes(text: string, completions: number): number | string {
  let count = 0
  let previous = -1
  for (const fragment of text === '' ? [] : text.split(',')) {
    const ends = fragment.split('-')
    if (ends.length > 2)
      return `the fragment ${quoted(fragment)} violates the requirement that an index interval can have at most two parts separated by '-'`
    for (const end of ends) {
      if (!/^\+?\d+$/.test(end)) return `cannot convert string to integer for index: ${quoted(end)}`
      const index = Number(end)
      if (index >= completions) return `too large index: ${quoted(end)}`
      if (index <= previous) return `non-increasing order, previous: ${previous}, current: ${index}`
      previous = index
    }
    count += previous - Number(ends[0]) + 1
  }
  return count
}
