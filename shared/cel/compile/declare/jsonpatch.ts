import { type FunctionDeclaration, fn, overload } from './declaration.ts'

/** Available only to mutating admission policies. */
export const JSON_PATCH_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('jsonpatch.escapeKey', overload('string_jsonpatch_escapeKey_string', ['string'], 'string')),
]
