import { skipsPolicy } from '../../../../policy/exemption.ts'
import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { groupsOf } from '../../../grouped.ts'
import { describeOwnedRequests, findDifferences } from '../../differences/find.ts'
import { dependsOnVersion, hasComplexException } from './causes.ts'
import { formatViews, type Place, VIEW } from './fields.ts'
import type { CopiedForm } from './forms.ts'
import { guardCondition, type Outcomes, requireAll, Unguarded } from './guarded.ts'
import { IS_POD } from './requests.ts'
import { and, FALSE, isOneOf, not, or, reads, TRUE } from './text.ts'

// An exception is written once, however many policies of a webhook it names. It is in doubt if it
// ends in an error, or may have expired. So the condition evaluates it twice, with `inDoubt` as the
// result of whatever is in doubt. If it holds with `false`, it certainly exempts the request. If it
// does not even hold with `true`, the functions certainly evaluate the policy. Otherwise they decide.

/** The condition binds this variable to `Matches.matches`. */
export const MATCHED = 'matched'

const IN_DOUBT = 'inDoubt'
const NOW = 'now'

/**
 * A match condition knows the time only from a new object's `creationTimestamp`, in whole seconds.
 * For other requests, every expiry is in doubt.
 */
const TIME = `request.operation == 'CREATE' ? int(timestamp(object.metadata.creationTimestamp)) + (${IN_DOUBT} ? 0 : 1) : ${IN_DOUBT} ? ${Number.MIN_SAFE_INTEGER} : ${Number.MAX_SAFE_INTEGER}`

export interface CopiedException {
  /** CEL that is true if the exception applies. It ends in no error. */
  applies: string
  /** Without this, `applies` must not be evaluated for a deletion. */
  mayDelete: boolean
}

/** Copies the exceptions of a form, as far as they can change its verdict. Throws `NotCopied`. */
export function copyExceptions({ form, mayDelete, isForPods }: CopiedForm): CopiedException[] {
  const copies = form.exceptions.map((exception) => {
    const guard = prepareGuard(exception)
    const inView = (view: Place['view']) => guard({ view, mayDelete, loopPrefix: '_' })
    // On a template, the functions ignore an exception that ends in an error.
    const viewed = form.autogen !== undefined || isForPods ? inView('each') : undefined
    const outcomes = viewed ?? (form.autogen === undefined ? inView('written') : undefined)
    if (outcomes === undefined) throw hasComplexException(exception.name)
    const onError = viewed ? and(IN_DOUBT, IS_POD) : IN_DOUBT
    const { expiresAt } = exception
    const inTime = expiresAt === undefined ? TRUE : `(${NOW} <= ${Math.floor(expiresAt / 1000)})`
    const namespaces = listOtherNamespaces(exception)
    const inPlace = namespaces === undefined ? TRUE : isOneOf('request.namespace', namespaces)
    if (skipsPolicy(exception)) return and(inPlace, inTime, outcomes.orElse(onError))
    // An exception for images or values matters only if it ends in an error.
    const [least, most] = [outcomes.orElse(FALSE), outcomes.orElse(TRUE)]
    return least === most ? FALSE : and(inPlace, onError, inTime, most, not(least))
  })
  return copies.filter((each) => each !== FALSE).map((applies) => ({ applies, mayDelete }))
}

/**
 * The namespaces of a central exception. The functions evaluate it only there, so an error in its
 * conditions must leave no doubt elsewhere.
 */
function listOtherNamespaces({ name, onlyIn }: CompiledException): readonly string[] | undefined {
  if (typeof onlyIn !== 'string') return onlyIn
  return name.startsWith(`${onlyIn}/`) ? undefined : [onlyIn]
}

/**
 * Returns a function that guards an exception's conditions, or gives undefined if they have no
 * guarded form in that place. Throws `NotCopied`.
 */
export function prepareGuard({ name, matchConditions }: CompiledException) {
  const requests = describeOwnedRequests()
  const conditions = matchConditions.map(({ expression }) => {
    const differences = findDifferences(expression.ast, requests)
    // The guarded form leaves out an `orValue` on a value that is not optional.
    const lasting = differences.find(({ kind }) => kind !== 'equality' && kind !== 'optional')
    if (lasting) throw dependsOnVersion(lasting, `the exception ${name}`)
    return { expression, failing: differences.map(({ node }) => node.id) }
  })
  return (place: Place): Outcomes | undefined => {
    try {
      return requireAll(conditions.map((c) => guardCondition(c.expression, place, c.failing)))
    } catch (thrown) {
      if (thrown instanceof Unguarded) return undefined
      throw thrown
    }
  }
}

export interface Matches {
  /**
   * CEL for the results of the exceptions: a list of the certain ones, and if any can be in doubt, a
   * list of the possible ones. Undefined without exceptions.
   */
  matches: string | undefined
  /** Adds the exceptions of the verdict at this index to `passes`, the CEL of its validations. */
  addExceptions(at: number, passes: string): string
}

/** Writes the exceptions of several verdicts. Those of the same verdicts share one result. */
export function formatMatches(ofVerdicts: readonly (readonly CopiedException[])[]): Matches {
  const uses = ofVerdicts.flatMap((own, verdict) => own.map((each) => ({ ...each, verdict })))
  const exceptions = groupsOf(uses, ({ applies, mayDelete }) => `${mayDelete} ${applies}`).map(
    (same) => ({ ...same[0], verdicts: [...new Set(same.map(({ verdict }) => verdict))] }),
  )
  const groups = groupsOf(exceptions, ({ verdicts }) => verdicts.join()).map((same) => {
    const [{ verdicts, mayDelete }] = same
    const any = or(...same.map(({ applies }) => applies))
    const inViews = reads(any, VIEW) ? `views.exists(${VIEW}, ${any})` : any
    return {
      verdicts,
      text: mayDelete ? inViews : and("!action.startsWith('DELETE')", inViews),
      hasDoubt: reads(any, IN_DOUBT) || reads(any, NOW),
    }
  })
  const withValue = (name: string, value: string, body: string) =>
    reads(body, name) ? `[${value}].map(${name}, ${body})[0]` : body
  const results = withValue(NOW, TIME, `[${groups.map(({ text }) => text).join(', ')}]`)
  const passes = groups.some(({ hasDoubt }) => hasDoubt)
    ? `[false, true].map(${IN_DOUBT}, ${results})`
    : `[${results}]`
  const indexed = groups.map((group, index) => ({ ...group, index }))
  return {
    matches: groups.length > 0 ? withValue('views', formatViews(passes), passes) : undefined,
    addExceptions(at, validations) {
      const own = indexed.filter(({ verdicts }) => verdicts.includes(at))
      const doubtful = own.filter(({ hasDoubt }) => hasDoubt)
      return or(
        ...own.map(({ index }) => `${MATCHED}[0][${index}]`),
        and(...doubtful.map(({ index }) => `!${MATCHED}[1][${index}]`), validations),
      )
    },
  }
}

/**
 * Serializes each exception as an assumption for `hashList`. Once an exception is deleted, a
 * refresh then removes the entry of the webhooks that still apply it.
 */
export function describeExceptions(policy: CompiledPolicy): string[] {
  return policy.exceptions.map((exception) => {
    const { matchConditions, images, allowedValues, expiresAt } = exception
    const conditions = matchConditions.map(({ expression }) => expression.source)
    const terms = [policyId(policy), conditions, images, allowedValues, expiresAt]
    return JSON.stringify([...terms, ...(listOtherNamespaces(exception) ?? [])])
  })
}
