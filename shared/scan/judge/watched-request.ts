import type { RequestAttributes } from '../../apiserver/context.ts'
import type { JsonObject } from '../../json.ts'
import type { TrackingContext } from './context.ts'
import { findGuessedFields, UNKNOWN_CLIENT, UNKNOWN_OLD_OBJECT, UNKNOWN_USER } from './guesses.ts'
import { watchReads, withWatchedFields } from './watch.ts'

/** Wraps a request so that reading a part that the input did not give marks the check unknown. */
export function withWatches(
  request: RequestAttributes,
  {
    written,
    isUserKnown,
    isOldKnown,
  }: { written: JsonObject; isUserKnown: boolean; isOldKnown: boolean },
  { cluster, markUnknown }: Pick<TrackingContext, 'cluster' | 'markUnknown'>,
): RequestAttributes {
  const { user, object, oldObject, options } = request
  const whole = <Value extends object>(value: Value, text: string) =>
    watchReads(
      value,
      () => true,
      () => markUnknown(text),
    )
  return {
    ...request,
    user: isUserKnown ? user : whole(user, UNKNOWN_USER),
    object:
      object &&
      withWatchedFields(object, findGuessedFields(request, written, cluster), markUnknown),
    options:
      options &&
      watchReads(
        options,
        (key) => key.startsWith('field'),
        () => markUnknown(UNKNOWN_CLIENT),
      ),
    oldObject: isOldKnown ? oldObject : oldObject && whole(oldObject, UNKNOWN_OLD_OBJECT),
  }
}
