import { getName, objectsAt, stringAt } from '../../../json/fields.ts'
import { type ExceptionSpec, exceptionDocument } from '../../../policy/document/exception.ts'
import { readKind } from '../../../policy/document/kinds.ts'
import { Diagnostics, formatPath } from '../../../policy/document/shape.ts'
import type { ChainContext } from '../../apiserver/context.ts'
import {
  type CompiledConditions,
  compileConditions,
} from '../../apiserver/expressions/conditions.ts'
import type { InputError, InputObject } from '../../apiserver/source.ts'
import { formatObject } from '../names.ts'
import type { JudgedRequest } from '../ports.ts'
import type { ScanNotice, ScanPolicy } from '../report.ts'
import {
  createStaleNotice,
  Grant,
  type GrantTerms,
  type SuppressionScope,
  type SuppressionSource,
  type SuppressionTarget,
} from './source.ts'

const EXCEPTED_KIND = 'ValidatingAdmissionPolicy'

/** A PolicyException, as far as it is about ValidatingAdmissionPolicies. */
interface ScanException extends GrantTerms {
  conditions: CompiledConditions
  readsUser: boolean
}

/** The PolicyExceptions that name a ValidatingAdmissionPolicy. */
export function createExceptionSuppressions(
  documents: readonly InputObject[],
  scope: SuppressionScope,
): SuppressionSource {
  const errors: InputError[] = []
  const loaded = documents
    .flatMap((document) => readException(document, scope.minor, errors) ?? [])
    .map((exception) => ({ exception, grant: new Grant(exception, scope, isNamed) }))
  const firstErrors = new Map<ScanException, ScanNotice>()

  function applies(
    exception: ScanException,
    object: SuppressionTarget,
    asked: JudgedRequest,
  ): boolean {
    const match = getMatch(exception, asked)
    if (typeof match === 'string' && !firstErrors.has(exception)) {
      const message = `${exception.title} suppresses nothing for ${formatObject(object)}: ${match}`
      firstErrors.set(exception, createStaleNotice(message, exception.waiver.place))
    }
    return match === true
  }

  return {
    open(_manifest, object, asked) {
      if (asked === undefined || loaded.length === 0) return undefined
      return ({ policy }) =>
        loaded
          .filter(
            ({ exception, grant }) => grant.covers(policy) && applies(exception, object, asked),
          )
          .map(({ grant }) => grant.use(policy))[0]
    },
    finish: () => ({
      errors,
      notices: loaded.flatMap(
        ({ exception, grant }) => firstErrors.get(exception) ?? grant.notices(),
      ),
    }),
  }
}

function isNamed(policy: ScanPolicy, name: string): boolean {
  return policy.kind === EXCEPTED_KIND && policy.name === name
}

/** Whether all conditions hold, or why that cannot be said. */
function getMatch(
  exception: ScanException,
  { request, context, isUserKnown, watch }: JudgedRequest,
): boolean | string {
  if (exception.readsUser && !isUserKnown) return 'it depends on the user, and none was given'
  const guesses: string[] = []
  const unknownReasons: string[] = []
  const { outcome, message } = exception.conditions.evaluate(
    request.resource,
    watch?.(request, (text) => unknownReasons.push(text)) ?? request,
    detach(context, guesses),
  )
  if (outcome === 'no-match') return false
  if (outcome === 'error') return message
  if (unknownReasons[0] !== undefined) return unknownReasons[0]
  return guesses.length === 0 || `it matches only if ${guesses[0]}`
}

/**
 * The API server does not evaluate exceptions, so their cost and guesses must not affect the
 * request.
 */
function detach(context: ChainContext, guesses: string[]): ChainContext {
  return {
    cluster: context.cluster,
    now: () => context.now(),
    random: () => context.random(),
    namespace: () => undefined,
    report() {},
    warn() {},
    annotate() {},
    assume: (text) => guesses.push(text),
    assumeValid: (text) => guesses.push(text),
    dependsOnVersion: (reason) => guesses.push(reason),
  }
}

/** Undefined if it names no ValidatingAdmissionPolicy, or after adding to `errors`. */
function readException(
  { object, locate }: InputObject,
  minor: number,
  errors: InputError[],
): ScanException | undefined {
  const refs = objectsAt(object, 'spec', 'policyRefs').filter(({ kind }) => kind === EXCEPTED_KIND)
  if (refs.length === 0) return undefined
  const title = `PolicyException ${getName(object)}`
  const report = (path: string, why: string, offset?: number) =>
    errors.push({ message: `${title}: ${path}: ${why}`, place: locate?.(path, offset) })

  const found = new Diagnostics()
  readKind(object, [], {}, { errors: found, notes: found })
  const spec = exceptionDocument('default')(object, [], found)?.spec
  if (spec !== undefined) checkTerms(spec, found)
  for (const { path, message } of found.found) report(formatPath(path), message)
  if (spec?.expiresAt === undefined || found.count > 0) return undefined

  const conditions = compileConditions(spec.matchConditions, {
    minor,
    path: 'spec.matchConditions',
  })
  for (const { path, type, detail, offset } of conditions.errors)
    report(path, detail ?? type, offset)
  if (conditions.errors.length > 0) return undefined
  const until = stringAt(object, 'spec', 'expiresAt')
  return {
    title,
    names: refs.map((ref) => stringAt(ref, 'name')),
    expiresAt: spec.expiresAt,
    waiver: { by: 'exception', reason: getReason(spec), until, place: locate?.('kind') },
    conditions,
    readsUser: spec.matchConditions.some(({ expression }) =>
      /\b(userInfo|authorizer)\b/.test(expression),
    ),
  }
}

function getReason(spec: ExceptionSpec): string {
  return spec.properties?.reason?.trim() ?? ''
}

function checkTerms(spec: ExceptionSpec, errors: Diagnostics): void {
  const needs = `Required value: an exception to a ${EXCEPTED_KIND} needs`
  if (spec.expiresAt === undefined) errors.add(['spec', 'expiresAt'], `${needs} an end date`)
  if (getReason(spec) === '') errors.add(['spec', 'properties', 'reason'], `${needs} a reason`)
  // These fields narrow an exception, so ignoring them would suppress more than was meant.
  const narrowing = {
    images: spec.images.length > 0,
    allowedValues: spec.allowedValues.length > 0,
    evaluationMode: spec.evaluationMode === 'JSON',
  }
  for (const [field, isSet] of Object.entries(narrowing)) {
    if (isSet)
      errors.add(
        ['spec', field],
        `Forbidden: only matchConditions can narrow an exception to a ${EXCEPTED_KIND}`,
      )
  }
}
