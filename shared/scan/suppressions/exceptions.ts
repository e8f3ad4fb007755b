import type { ChainContext } from '../../apiserver/context.ts'
import type { InputError, InputObject } from '../../apiserver/source.ts'
import { formatObject } from '../names.ts'
import type { JudgedRequest } from '../ports.ts'
import type { ScanNotice, ScanPolicy } from '../report.ts'
import { EXCEPTED_KIND, readException, type ScanException } from './exception-document.ts'
import { Grant } from './grant.ts'
import {
  createStaleNotice,
  type SuppressionScope,
  type SuppressionSource,
  type SuppressionTarget,
} from './source.ts'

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
  }
}
