import type { Operation } from '../../../admission/types.ts'
import type { JsonValue } from '../../../json.ts'
import type { RequestPatch } from '../types.ts'
import type { SimulationInput } from './options.ts'
import { userNamed } from './user.ts'

/** What each value of `--validate` asks of the API server. */
const FIELD_VALIDATION = {
  strict: 'Strict',
  warn: 'Warn',
  ignore: 'Ignore',
  true: 'Strict',
  false: 'Ignore',
} as const

type RequestFlags = Partial<Record<'patch' | 'patchType' | 'old' | 'all' | 'subresource', unknown>>

/** Explains why these flags contradict each other, if they do. */
export function findContradiction(
  { patch, patchType, old, all, subresource }: RequestFlags,
  named: Operation | undefined,
): string | undefined {
  const operation = named ?? (all ? 'DELETE' : 'UPDATE')
  const rules: [isBroken: unknown, message: string][] = [
    [(patch || patchType) && operation !== 'UPDATE', `a patch is an UPDATE, not a ${operation}`],
    [!patch && patchType && patchType !== 'apply', `--patch-type ${patchType} needs --patch`],
    [all && (operation !== 'DELETE' || subresource), '--all is for a DELETE without a subresource'],
    [
      old && operation === 'CREATE' && !subresource,
      'a CREATE has no --old object; leave out --old, or use --operation UPDATE',
    ],
    [operation === 'CONNECT' && !subresource, 'a CONNECT needs a --subresource, such as exec'],
  ]
  return rules.find(([isBroken]) => isBroken)?.[1]
}

/** The flags that the command and the module have in common, with their values parsed. */
interface ParsedFlags
  extends Pick<SimulationInput, 'operation' | 'namespace' | 'subresource' | 'dryRun' | 'body'> {
  user?: string | undefined
  group?: readonly string[] | undefined
  patch?: JsonValue | undefined
  patchType?: RequestPatch['type'] | undefined
  complete?: boolean | undefined
  controllers?: boolean | undefined
  validate?: keyof typeof FIELD_VALIDATION | undefined
}

/** How these flags ask for the manifests to be sent. */
export function toSettings(flags: ParsedFlags): Omit<SimulationInput, 'manifests' | 'cluster'> {
  const { operation, namespace, subresource, dryRun, body, patch, patchType } = flags
  const type = patchType ?? (Array.isArray(patch) ? 'json' : 'strategic')
  return {
    operation,
    namespace,
    subresource,
    dryRun,
    body,
    user: userNamed(flags.user, flags.group),
    patch: patch === undefined ? undefined : { type, body: patch },
    isServerSide: patchType === 'apply',
    isComplete: flags.complete,
    hasControllers: flags.controllers,
    fieldValidation: FIELD_VALIDATION[flags.validate ?? 'strict'],
  }
}
