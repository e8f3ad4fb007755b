import type { ProfileDeclarations } from '../profiles.ts'

/**
 * Removes what the cel-go version in a Kubernetes release lacks. Unlike versioned libraries, this
 * depends on the running API server even for new expressions (`isNew`).
 */
export function restrictToRelease(
  minor: number,
  declarations: ProfileDeclarations,
): ProfileDeclarations {
  const absent = [
    ...(minor < 33 ? ['list_first', 'list_last', 'optional_unwrap', 'optional_unwrapOpt'] : []),
    // Declared up to 1.36, where every call of it fails.
    'int64_to_duration',
  ]
  return {
    ...declarations,
    functions: declarations.functions
      .map((each) => ({
        ...each,
        overloads: each.overloads.filter(({ id }) => !absent.includes(id)),
      }))
      .filter(({ overloads }) => overloads.length > 0),
    // API servers know the one-variable form only as `exists_one`.
    macros: declarations.macros.filter(({ name, args }) => name !== 'existsOne' || args !== 2),
    validators: minor < 37 ? [...declarations.validators, 'plain-fields'] : declarations.validators,
  }
}
