import type { ProfileDeclarations } from '../profiles.ts'

/**
 * The library without what the cel-go of a Kubernetes minor version lacks. Unlike a library that a version introduces, this goes by the
 * API server that runs, also for expressions that are being stored.
 */
export function declaredIn(minor: number, library: ProfileDeclarations): ProfileDeclarations {
  const absent = [
    ...(minor < 33 ? ['list_first', 'list_last', 'optional_unwrap', 'optional_unwrapOpt'] : []),
    // Declared up to 1.36, where every call of it fails.
    'int64_to_duration',
  ]
  return {
    ...library,
    functions: library.functions
      .map((each) => ({
        ...each,
        overloads: each.overloads.filter(({ id }) => !absent.includes(id)),
      }))
      .filter(({ overloads }) => overloads.length > 0),
    // With one variable, every API server knows it as `exists_one` alone.
    macros: library.macros.filter(({ name, args }) => name !== 'existsOne' || args !== 2),
    validations: minor < 37 ? [...library.validations, 'plain-fields'] : library.validations,
  }
}
