import type { Origin } from '../../notes.ts'

/** Ends the translation of a rule. The message says what has no exact counterpart, and what to do. */
export class Untranslatable extends Error {
  override readonly name = 'Untranslatable'
  origin: Origin | undefined

  constructor(message: string, origin?: Origin) {
    super(message)
    this.origin = origin
  }
}

/** What CEL can say, but `migrate` does not. */
export function refuse(what: string, origin?: Origin): never {
  throw new Untranslatable(`${what} cannot be translated exactly: write this rule in CEL`, origin)
}

/** What depends on a type that the field of a custom resource may not have at all. */
export function refuseType(what: string): never {
  throw new Untranslatable(
    `${what} cannot be translated exactly: for a custom resource, add its CustomResourceDefinition to the input; otherwise write this rule in CEL`,
  )
}

/** Runs `translate`, and gives what it refuses this place, unless that has a nearer one. */
export function within<T>(origin: Origin, translate: () => T): T {
  try {
    return translate()
  } catch (error) {
    if (error instanceof Untranslatable) error.origin ??= origin
    throw error
  }
}
