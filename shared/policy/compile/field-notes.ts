import type { CheckedExpression } from '../../cel/types.ts'
import { didYouMean } from '../../edit-distance.ts'
import { remember } from '../../remember.ts'
import type { BuiltInResource } from '../../schema/built-in.ts'
import {
  findUnknownReads,
  findUnknownWrites,
  listMatchedResources,
  type UnknownField,
} from '../analysis/unknown-fields.ts'
import { listExpressions } from '../document/expressions.ts'
import { type Diagnostics, formatPath, type Path } from '../document/shape.ts'
import type { CompiledPolicy, ResourceRule } from '../types.ts'
import { formatField } from './write-notes.ts'

/** The maximum number of kinds that one warning names. */
const MAX_NAMED_KINDS = 3

/** The expressions of a document, each with its path. */
export type WrittenExpressions = readonly (readonly [Path, CheckedExpression])[]

interface PolicyParts {
  variables?: CompiledPolicy['variables'] | undefined
  mutations?: readonly { patchType: string }[] | undefined
}

export function listWritten(
  spec: unknown,
  specPath: Path,
  compiled: ReadonlyMap<string, CheckedExpression>,
): WrittenExpressions {
  return listExpressions(spec, specPath).flatMap(({ path }) => {
    const expression = compiled.get(formatPath(path))
    return expression === undefined ? [] : [[path, expression] as const]
  })
}

/** Warns of each field that the expressions read or set, and that no kind of these rules has. */
export function addFieldNotes(
  expressions: WrittenExpressions,
  rules: readonly ResourceRule[],
  { variables = [], mutations = [] }: PolicyParts,
  notes: Diagnostics,
): void {
  const resources = listMatchedResources(rules)
  if (resources === undefined) return
  const asts = expressions.map(([, { ast }]) => ast)
  const reads = findUnknownReadsOnce(asts, variables, resources)
  // The value of a JSON patch may be a literal too, and may have any field.
  const isApplied = mutations.every(({ patchType }) => patchType === 'ApplyConfiguration')
  for (const [index, [path, { ast }]] of expressions.entries()) {
    const found = [
      ...(reads[index] ?? []).map((field) => [describeRead(field, resources), field] as const),
      ...(isApplied ? findUnknownWrites(ast, resources) : []).map(
        (field) => [describeWrite(field, resources), field] as const,
      ),
    ]
    for (const [message, { offset }] of new Map(found))
      notes.report({ code: 'POLICY_NOTE', path, message, offset })
  }
}

const findUnknownReadsOnce = remember(findUnknownReads, (asts, variables, resources) => [
  ...asts,
  ...variables.flatMap(({ name, expression }) => [name, expression]),
  ...resources,
])

function describeRead(field: UnknownField, resources: readonly BuiltInResource[]): string {
  const newer = `correct the name, or read a field of a newer Kubernetes in brackets, as [?'${field.path.at(-1)}']`
  return `${describeLack(field, resources)}, so it is never set${advise(field) || `: ${newer}`}`
}

function describeWrite(field: UnknownField, resources: readonly BuiltInResource[]): string {
  const newer = 'correct the name, or set a newer field with a JSONPatch'
  return `${describeLack(field, resources)}, so setting it is an error at admission${advise(field) || `: ${newer}`}`
}

function describeLack({ path }: UnknownField, resources: readonly BuiltInResource[]): string {
  const kinds = [...new Set(resources.map(({ kind }) => kind))]
  const named = kinds.length > MAX_NAMED_KINDS ? 'matched kind' : kinds.join(' or ')
  return `no ${named} has the field ${formatField(path)}`
}

/** Returns a hint to append to the message, or an empty string if there is no likely fix. */
function advise({ path, known, inTemplate }: UnknownField): string {
  return inTemplate
    ? `: the Pod's fields are below ${inTemplate.join('.')}.spec`
    : didYouMean(path.at(-1) ?? '', known)
}
