import { type Catalog, DecodeError } from '#shared/apiserver/catalog.ts'
import { objectsAt, stringAt } from '#shared/apiserver/fields.ts'
import type { InputError, InputObject, InputPlace } from '#shared/apiserver/source.ts'
import type { Simulation } from '#shared/apiserver/types.ts'
import { MAX_SHOWN_ITEMS } from '#shared/limits/pages.ts'
import type { KeyedError } from '../outcome.ts'

// These findings are underlined in the editors, but do not stop the chain from running.

/** Unknown fields, and values of the wrong type. The catalog is missing if no request was sent. */
export function undecodedFields(
  objects: readonly InputObject[],
  catalog: Catalog | undefined,
): KeyedError[] {
  return objects.flatMap(({ object, locate }): KeyedError[] => {
    const served = catalog?.resourceOf(stringAt(object, 'apiVersion'), stringAt(object, 'kind'))
    try {
      const paths = served?.kind.decode(object).unknownFields.slice(0, MAX_SHOWN_ITEMS) ?? []
      return paths.map((path) => ({
        message: `unknown field "${path}"`,
        place: locate?.(path),
        key: path.split('.').at(-1),
      }))
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      return [{ message: thrown.message, place: locate?.(thrown.path) }]
    }
  })
}

/** The fields that object validation refused. */
export function invalidFields({ request, result }: Simulation): InputError[] {
  if (result.steps[result.refusedAt ?? -1]?.stage !== 'object-validation') return []
  const causes = objectsAt(result.status.details, 'causes').slice(0, MAX_SHOWN_ITEMS)
  return causes.map((cause) => {
    const field = stringAt(cause, 'field')
    return { message: `${field}: ${stringAt(cause, 'message')}`, place: request.locate?.(field) }
  })
}

/** Answers whose name no webhook has. */
export function unusedAnswers(
  places: ReadonlyMap<string, InputPlace>,
  objects: readonly InputObject[],
): InputError[] {
  const webhooks = objects.flatMap(({ object }) => objectsAt(object, 'webhooks'))
  const names = new Set(['*', ...webhooks.map((webhook) => stringAt(webhook, 'name'))])
  return [...places]
    .filter(([name]) => !names.has(name))
    .map(([name, place]) => ({ message: `no webhook is named ${JSON.stringify(name)}`, place }))
}
