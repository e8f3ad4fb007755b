import type { CheckedExpression } from '../../cel/types.ts'
import type { CompiledPolicy } from '../types.ts'
import { type FieldRead, findFieldReads, Reader, startsWith } from './field-reads.ts'

/** The fields of a container that the API server refuses in an ephemeral one. */
export const NOT_EPHEMERAL = [
  'ports',
  'resources',
  'resizePolicy',
  'restartPolicy',
  'restartPolicyRules',
  'livenessProbe',
  'readinessProbe',
  'startupProbe',
  'lifecycle',
]

const LIST = ['object', 'spec', 'ephemeralContainers']

/** What an expression wants to know of a Pod's ephemeral containers. */
export interface DebugReads {
  /** It reads something that such a container can have. */
  canDiffer: boolean
  /** A field that no such container can have, if the expression requires it or reads nothing else. */
  impossible: string | undefined
}

export function findDebugReads(
  { ast }: CheckedExpression,
  variables: CompiledPolicy['variables'],
): DebugReads {
  const reads = findFieldReads(ast, variables).filter(
    ({ path, use }) => startsWith(path, LIST) || (use === 'value' && startsWith(LIST, path)),
  )
  const canDiffer = reads.some((read) => getImpossibleField(read) === undefined)
  const impossible = canDiffer ? findRequired(ast, variables) : reads[0]
  return { canDiffer, impossible: impossible && getImpossibleField(impossible) }
}

function getImpossibleField({ path }: FieldRead): string | undefined {
  const field = path[LIST.length + 1] ?? ''
  return startsWith(path, LIST) && NOT_EPHEMERAL.includes(field) ? field : undefined
}

/** `!has(c.ports) || c.ports.all(p, has(p.name))` requires nothing of a container without ports. */
function findRequired(ast: CheckedExpression['ast'], variables: CompiledPolicy['variables']) {
  // `findFieldReads` leaves out a test for a field whose parts are read too.
  const reader = new Reader(variables)
  reader.visit(ast, new Map(), 1)
  const reads = [...reader.reads.values()].filter(getImpossibleField)
  return reads.find(
    ({ path, use }) =>
      use === 'required' &&
      !reads.some((each) => each.use === 'presence' && startsWith(path, each.path)),
  )
}

/** True if a match condition selects Pods by their ephemeral containers. */
export function selectsByDebugContainers({ matchConditions, variables }: CompiledPolicy): boolean {
  return matchConditions.some(({ expression }) => {
    // A condition that compares any other field with the old object only skips idle updates.
    const compares = findFieldReads(expression.ast, variables).some(
      ({ path }) => path[0] === 'oldObject' && path.length > 1 && path[2] !== LIST[2],
    )
    return !compares && findDebugReads(expression, variables).canDiffer
  })
}

/** True if a match condition tells `kubectl debug` from other requests by its subresource. */
export function selectsBySubresource({ matchConditions, variables }: CompiledPolicy): boolean {
  return matchConditions
    .flatMap(({ expression }) => findFieldReads(expression.ast, variables))
    .some(({ path }) => path[0] === 'subResource' || path[0] === 'requestSubResource')
}
