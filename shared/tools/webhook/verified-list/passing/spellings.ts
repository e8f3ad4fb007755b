import type { CallNode } from '../../../../cel/ast.ts'
import { getChildren, getFirstPart, getText } from '../../../../cel/tree.ts'
import type { CheckedExpression } from '../../../../cel/types.ts'
import { mayTestTagOrDigest } from '../../../../policy/analysis/name-tests.ts'
import { findDigestUse } from '../../../../policy/digest-use.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import type { AddedDigests } from '../../pinning-policies.ts'
import { IMAGES } from '../conditions.ts'
import { listUses, mayTestBeside, type NameUse } from '../name-uses.ts'
import { testsPinnedName } from './causes.ts'
import { and, bind, isOneOf, not, or, quote, TRUE } from './text.ts'

// The functions show an expression a name without the digest that mutate has added. The API server has
// only the pinned name, and cannot tell who wrote its digest. Evaluating a copy twice would not do,
// since an error in either spelling denies the Pod. So the condition tries only the expression's tests
// of a name, such as `endsWith(':latest')`, on each image with and without its digest. If they all
// agree, the copy has the functions' result, whichever digests are ours. Otherwise the functions decide.

/** Mutate pins no ReplicaSet or Job that a controller owns. */
const MAY_BE_PINNED = isOneOf('action', ['CREATE pods', 'UPDATE pods'])

/** Writes CEL that is true if no added digest changes what the policy's own expressions give. Throws `NotCopied`. */
export function comparePolicySpellings(policy: CompiledPolicy, added: AddedDigests): string {
  const { matchConditions, validations, auditAnnotations, variables } = policy
  const list = (expression: CheckedExpression, path: string) =>
    listNameTests(expression, variables, added, path)
  const listUnlessForDigests: typeof list = (expression, path) =>
    findDigestUse(expression, variables).testsAny ? [] : list(expression, path)
  return formatAgreement([
    ...matchConditions.flatMap(({ expression }, at) =>
      list(expression, `spec.matchConditions[${at}].expression`),
    ),
    ...validations.flatMap(({ expression }, at) =>
      listUnlessForDigests(expression, `spec.validations[${at}].expression`),
    ),
    ...auditAnnotations.flatMap(({ valueExpression }, at) =>
      listUnlessForDigests(valueExpression, `spec.auditAnnotations[${at}].valueExpression`),
    ),
  ])
}

/** The same for the conditions of the policy's exceptions. */
export function compareExceptionSpellings(policy: CompiledPolicy, added: AddedDigests): string {
  return formatAgreement(
    policy.exceptions.flatMap(({ name, matchConditions }) =>
      matchConditions.flatMap(({ expression }) =>
        listNameTests(expression, [], added, `the exception ${name}`),
      ),
    ),
  )
}

/** Writes the test for the name in this variable. It ends in no error. */
type NameTest = (name: string) => string

function formatAgreement(tests: readonly NameTest[]): string {
  const agree = and(...tests.map((test) => `(${test('pinned')} == ${test('tag')})`))
  if (agree === TRUE) return TRUE
  const ofImage = bind('tag', "pinned.split('@')[0]", agree)
  return or(not(MAY_BE_PINNED), `[${IMAGES}].all(names, names.all(pinned, ${ofImage}))`)
}

/** A call whose only input is `subject`. Without `test`, it gives the same for both spellings. */
interface Use extends NameUse {
  test?: NameTest
}

function listNameTests(
  expression: CheckedExpression,
  variables: CompiledPolicy['variables'],
  { extractors }: AddedDigests,
  place: string,
): NameTest[] {
  if (!mayTestTagOrDigest(expression, variables, extractors)) return []
  const uses = listUses(expression, variables, toUse)
  const ofNames = uses.filter((use) => {
    const others = uses.filter((each) => each !== use)
    return mayTestBeside(others, expression, variables)
  })
  if (mayTestBeside(ofNames, expression, variables, extractors)) throw testsPinnedName(place)
  return ofNames.flatMap(({ test }) => test ?? [])
}

function toUse(node: CallNode): Use | undefined {
  const [subject, other] = getChildren(node)
  if (subject === undefined || other === undefined) return undefined
  const text = getText(other)
  if (['startsWith', 'endsWith', 'contains', 'matches'].includes(node.fn) && text !== undefined)
    return { node, subject, test: (name) => `${name}.${node.fn}(${quote(text)})` }
  const name = getFirstPart(node, '@')
  if (name) return { node, subject: name }
  const isEquality = node.fn === '_==_' || node.fn === '_!=_'
  const [compared, literal] = isEquality && text === undefined ? [other, subject] : [subject, other]
  const literals = node.fn === '@in' && other.k === 'list' ? other.elements : [literal]
  const texts = literals.flatMap((each) => getText(each) ?? [])
  const isTest = isEquality || (node.fn === '@in' && other.k === 'list')
  return isTest && texts.length === literals.length
    ? { node, subject: compared, test: (name) => isOneOf(name, texts) }
    : undefined
}
