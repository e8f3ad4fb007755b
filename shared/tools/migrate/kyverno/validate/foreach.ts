import type { Origin } from '../../notes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, not, or } from './cel/logic.ts'
import { printMacro } from './cel/print.ts'
import { simplify, toCel } from './cel/shorten.ts'
import { type Check, toVerdict, translateDeny, translatePatterns, type Verdict } from './checks.ts'
import { translateConditions } from './conditions.ts'
import { toValue } from './jmespath.ts'
import { exists, hasListName, some, toList, withItem } from './lists.ts'
import { isKyvernoAtLeast, isOperation, type Scope } from './scope.ts'
import { type Foreach, readForeach } from './shapes.ts'
import { throwUntranslatable, withOrigin } from './untranslatable.ts'
import {
  type Data,
  expectType,
  hasType,
  ifType,
  listTypes,
  narrow,
  test,
  type Use,
  unlessNull,
  type Value,
} from './values.ts'
import { query, withContext } from './variables.ts'

/** Applies the test of one value to a pattern's subject, which is the object or an element. */
type ApplyToSubject = (admits: Use) => Formula

/**
 * Applies a pattern to the whole object, as Kyverno does outside an element's scope. Autogen does
 * not redirect such a pattern to the Pod template.
 */
function applyToObject(scope: Scope): ApplyToSubject {
  return (admits) => branch(isOperation(scope, 'DELETE'), true, () => admits(scope.object))
}

/**
 * Translates the entries of `foreach`, of which the first that does not pass decides. For a Pod,
 *
 *     foreach:
 *       - list: request.object.spec.containers
 *         pattern:
 *           image: ghcr.io/*
 *
 * gives the validation
 *
 *     object.spec.containers.all(container, container.image.startsWith('ghcr.io/'))
 */
export function translateForeach(
  written: readonly unknown[],
  scope: Scope,
  at: Origin,
  applyToSubject = applyToObject(scope),
): Verdict {
  const verdicts = written.map((each, index) => {
    const origin = at.at('foreach', index)
    return withOrigin(origin, () =>
      translateEntry(readForeach(each, origin), scope, origin, applyToSubject),
    )
  })
  const hasError = or(...verdicts.map((each) => each.hasError))
  const checks = verdicts.flatMap((each) => each.checks)
  const fallible = verdicts.flatMap((each) => each.fallible)
  const mayMisreport = verdicts.some((each) => each.mayMisreport)
  if (hasError === false) return { ...toVerdict(checks), mayMisreport }
  const first = (result: 'fails' | 'errs', other: 'fails' | 'errs') => () =>
    verdicts.reduceRight<Formula>(
      (rest, each) => or(each[result](), rest && and(not(each[other]()), rest)),
      false,
    )
  return {
    checks,
    hasError,
    fallible,
    mayMisreport,
    fails: first('fails', 'errs'),
    errs: first('errs', 'fails'),
  }
}

const IGNORES_ERRORS = 'ignores a missing variable in all elements of a foreach but the last'

function translateEntry(
  entry: Foreach,
  scope: Scope,
  at: Origin,
  applyToSubject: ApplyToSubject,
): Verdict {
  // A value that is no list counts as the only element.
  const withList = (useList: Use, useElement: Use) =>
    readList(entry.list, scope, at.at('list'), (value) => {
      if (hasListName(value)) expectType(value, 'list')
      const others = listTypes(value).filter((type) => type !== 'list')
      return ifType(value, 'list', useList, () => useElement(narrow(value, ...others)))
    })
  const ofElement = (element: Value, get: (verdict: Verdict) => Formula) =>
    unlessNull(
      element,
      (own) => get(translateElement(entry, own, scope, at, applyToSubject)),
      false,
    )
  const inAny = (get: (verdict: Verdict) => Formula) => {
    const holds = (element: Value) => ofElement(element, get)
    return withList((list) => some(list, holds), holds)
  }
  // The elements of a constant list, or of several types, can differ in their checks.
  const verdicts: Verdict[] = []
  const mayErr = inAny((verdict) => {
    verdicts.push(verdict)
    return verdict.hasError
  })
  const [inner = []] = verdicts.map((each) => each.checks).sort((a, b) => b.length - a.length)
  const fallible = verdicts.flatMap((each) => each.fallible)
  const mayMisreport = verdicts.some((each) => each.mayMisreport)
  if (mayMisreport && !isKyvernoAtLeast(scope, 18, IGNORES_ERRORS))
    throwUntranslatable('before Kyverno 1.18, a pattern in a foreach with these anchors')
  const fails = () => inAny((verdict) => verdict.fails())
  const path = (check: Check) => [
    `${entry.list.replace(/^request\.object\.|\[\]$/g, '')}[]`,
    check.path,
  ]
  const checks = inner.map((check, index) => ({
    ...check,
    path: path(check).filter(Boolean).join('.'),
    holds: not(inAny((verdict) => not(verdict.checks[index]?.holds ?? true))),
  }))
  if (simplify(mayErr) === false) return { ...toVerdict(checks), mayMisreport }
  const elementErrs = (element: Value) => ofElement(element, (verdict) => verdict.errs())
  const errsIn = (pick: (list: Data) => Formula) =>
    withList(
      (list) =>
        pick(
          toList(list) ??
            throwUntranslatable('a variable that can be missing in a foreach over this list'),
        ),
      elementErrs,
    )
  if (!isKyvernoAtLeast(scope, 18, IGNORES_ERRORS)) {
    const lastErrs = errsIn((list) => isLast(list, elementErrs))
    const errs = () => and(lastErrs, not(fails()))
    return { checks: [{ holds: not(fails()) }], hasError: lastErrs, fallible, fails, errs }
  }
  const decides = (element: Value) => ofElement(element, (each) => or(each.hasError, each.fails()))
  const errs = () => errsIn((list) => isFirst(list, decides, elementErrs))
  const failsFirst = () => and(fails(), not(errs()))
  return { checks, hasError: mayErr, fallible, mayMisreport, errs, fails: failsFirst }
}

/** A list that is missing has no elements. */
function readList(expression: string, scope: Scope, at: Origin, use: Use): Formula {
  const run = (value: Use, error: Formula) =>
    query(
      expression,
      scope,
      { value: (each) => value(toValue(each)), missing: () => false, error },
      true,
    )
  withOrigin(at, () => {
    if (expression.includes('{{'))
      throwUntranslatable('a foreach list that is written between {{ and }}')
    if (simplify(run(() => false, true)) !== false)
      throwUntranslatable('a foreach list whose expression can fail')
  })
  return run(use, false)
}

function isLast(list: Data, holds: Use): Formula {
  return withItem(list, (item, name) =>
    list.names.withLoop('index', (index) => {
      const isAtEnd = test(list, (cel) => `${index} == ${cel}.size() - 1`)
      const body = holds(item)
      return body && exists(list, `${index}, ${name}`, and(isAtEnd, body))
    }),
  )
}

/** Returns a formula that is true if the first element to satisfy `decides` satisfies `holds`. */
function isFirst(list: Data, decides: Use, holds: Use): Formula {
  return withItem(list, (item, name) => {
    const body = `${toCel(decides(item))},\n${toCel(holds(item))}`
    return test(list, (cel) => `${printMacro(cel, 'map', name, body)}[?0] == optional.of(true)`)
  })
}

function translateElement(
  entry: Foreach,
  element: Value,
  outer: Scope,
  at: Origin,
  applyToSubject: ApplyToSubject,
) {
  const scope = withContext({ ...outer, elements: [...outer.elements, element] }, entry.context)
  if (entry.elementScope === true && hasType(element, 'map') !== true)
    throwUntranslatable('elementScope on an element that may not be a map')
  const inner: ApplyToSubject =
    entry.elementScope === false
      ? applyToSubject
      : (admits) => ifType(element, 'map', admits, () => applyToSubject(admits))
  const applies = translateConditions(entry.preconditions, scope, at.at('preconditions'))
  const body = translateBody(entry, scope, at, inner)
  const errsEarly =
    applies.isDecided !== true &&
    !isKyvernoAtLeast(scope, 18, IGNORES_ERRORS) &&
    not(applies.isDecided)
  const orEarly = (errs: Formula) => or(errsEarly, errs && and(applies.isTrue, errs))
  const verdict: Verdict = {
    ...body,
    checks: body.checks.map((each) => ({ ...each, holds: or(not(applies.isTrue), each.holds) })),
    hasError: orEarly(body.hasError),
    fallible: [...(errsEarly === false ? [] : applies.fallible), ...body.fallible],
    fails: () => and(applies.isTrue, body.fails()),
    errs: () => orEarly(body.errs()),
  }
  return verdict
}

function translateBody(
  entry: Foreach,
  scope: Scope,
  at: Origin,
  applyToSubject: ApplyToSubject,
): Verdict {
  if (entry.deny !== undefined) return translateDeny(entry.deny, scope, at.at('deny'))
  if (entry.pattern !== undefined || entry.anyPattern !== undefined)
    return translatePatterns(entry, applyToSubject, scope, at)
  return translateForeach(entry.foreach ?? [], scope, at, applyToSubject)
}
