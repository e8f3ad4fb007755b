import type { Operation } from '../../admission/types.ts'

/** What each value of `--validate` asks of the API server. */
export const FIELD_VALIDATION = {
  strict: 'Strict',
  warn: 'Warn',
  ignore: 'Ignore',
  true: 'Strict',
  false: 'Ignore',
} as const

type RequestFlags = Partial<Record<'patch' | 'patchType' | 'old' | 'all' | 'subresource', unknown>>

/** Why these flags describe no request, if they do not. */
export function contradictionIn(
  { patch, patchType, old, all, subresource }: RequestFlags,
  named: Operation | undefined,
): string | undefined {
  const operation = named ?? (all ? 'DELETE' : 'UPDATE')
  const rules: [isBroken: unknown, message: string][] = [
    [(patch || patchType) && operation !== 'UPDATE', `a patch is an UPDATE, not a ${operation}`],
    [!patch && patchType && patchType !== 'apply', `--patch-type ${patchType} needs --patch`],
    [all && (operation !== 'DELETE' || subresource), '--all is for a DELETE without a subresource'],
    [old && operation === 'CREATE' && !subresource, 'a CREATE has no --old object'],
    [operation === 'CONNECT' && !subresource, 'a CONNECT needs a --subresource, such as exec'],
  ]
  return rules.find(([isBroken]) => isBroken)?.[1]
}
