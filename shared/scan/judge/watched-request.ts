import type { RequestAttributes } from '../../apiserver/context.ts'
import type { JsonObject } from '../../json.ts'
import type { DoubtingContext } from './context.ts'
import { CLIENT_DOUBT, guessedFields, OLD_DOUBT, USER_DOUBT } from './guesses.ts'
import { watched, withWatchedFields } from './watch.ts'

/** The same request, which raises a doubt whenever a part is read that the input did not give. */
export function withWatches(
  request: RequestAttributes,
  {
    written,
    isUserKnown,
    isOldKnown,
  }: { written: JsonObject; isUserKnown: boolean; isOldKnown: boolean },
  { cluster, doubt }: Pick<DoubtingContext, 'cluster' | 'doubt'>,
): RequestAttributes {
  const { user, object, oldObject, options } = request
  const whole = <Value extends object>(value: Value, text: string) =>
    watched(
      value,
      () => true,
      () => doubt(text),
    )
  return {
    ...request,
    user: isUserKnown ? user : whole(user, USER_DOUBT),
    object: object && withWatchedFields(object, guessedFields(request, written, cluster), doubt),
    options:
      options &&
      watched(
        options,
        (key) => key.startsWith('field'),
        () => doubt(CLIENT_DOUBT),
      ),
    oldObject: isOldKnown ? oldObject : oldObject && whole(oldObject, OLD_DOUBT),
  }
}
