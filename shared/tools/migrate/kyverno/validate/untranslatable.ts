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

/** Throws for a construct that `migrate` cannot translate, and that the user can write in CEL. */
export function throwUntranslatable(what: string, origin?: Origin): never {
  throw new Untranslatable(`${what} cannot be translated exactly: write this rule in CEL`, origin)
}

/** Throws for a construct that might be translatable if a CRD gave the field's type. */
export function throwUnknownType(what: string): never {
  throw new Untranslatable(
    `${what} cannot be translated exactly: for a custom resource, add its CustomResourceDefinition to the input; otherwise write this rule in CEL`,
  )
}

/** Runs `translate`, and sets `origin` on an `Untranslatable` error that has no location yet. */
export function withOrigin<T>(origin: Origin, translate: () => T): T {
  try {
    return translate()
  } catch (error) {
    if (error instanceof Untranslatable) error.origin ??= origin
    throw error
  }
}
