import type { InputError } from '../../apiserver/source.ts'
import type { ScanPolicy, ScanRegion } from '../report.ts'
import { readDirective } from './directive.ts'
import { Grant } from './grant.ts'
import type { SuppressionScope, SuppressionSource } from './source.ts'

/** Reads the `countersign-ignore` comments. Each applies to the object that contains it. */
export function createCommentSuppressions(scope: SuppressionScope): SuppressionSource {
  const errors: InputError[] = []
  // By place, because the items of a List can share a comment.
  const seen = new Map<string, Grant | undefined>()

  function grantAt(text: string, place: ScanRegion): Grant | undefined {
    const key = `${place.line}:${place.file}:${text}`
    if (seen.has(key)) return seen.get(key)
    const read = readDirective(text, place)
    if (read && 'message' in read) errors.push(read)
    const grant = read && 'names' in read ? new Grant(read, scope, isNamed) : undefined
    seen.set(key, grant)
    return grant
  }

  return {
    open({ directives }) {
      if (directives.length === 0) return undefined
      const grants = directives.flatMap(({ text, place }) => grantAt(text, place) ?? [])
      return ({ policy }) =>
        grants.filter((grant) => grant.covers(policy)).map((grant) => grant.use(policy))[0]
    },
    finish: () => ({
      errors,
      notices: [...seen.values()].flatMap((grant) => grant?.notices() ?? []),
    }),
  }
}

function isNamed(policy: ScanPolicy, name: string): boolean {
  return policy.name === name || policy.control === name
}
