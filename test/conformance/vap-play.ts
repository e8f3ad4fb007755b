import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson } from '#shared/json.ts'
import { createScriptedClient } from '#shared/tools/apiserver/answers/scripted.ts'
import { loadChain } from '#shared/tools/apiserver/server/load.ts'
import type { AdmissionChain, ChainResult } from '#shared/tools/apiserver/types.ts'
import { STARTED_AT } from '#test/shared/tools/apiserver/play.ts'
import { RECORDED_MINOR, type Recorded } from './chain-play.ts'

/** The records of a file in `vap/live`. */
export function recordsOf(casesDir: string, file: string): Recorded[] {
  const lines = readFileSync(join(casesDir, 'vap/live', file), 'utf8')
    .trim()
    .split('\n')
  return lines.map((line) => parseJson(line))
}

/** The chain of a cluster that holds nothing else. */
export async function chainOf(objects: readonly Recorded[]): Promise<AdmissionChain> {
  const loaded = await loadChain({
    objects: objects.map((object) => ({ object })),
    isComplete: true,
    minor: RECORDED_MINOR,
  })
  if (!loaded.ok) throw new Error(loaded.errors.map(({ message }) => message).join('; '))
  return loaded.chain
}

/** Sends a request, by default the creation of its object by an administrator. */
export function send(chain: AdmissionChain, request: Recorded): Promise<ChainResult> {
  const { object, user = { username: 'admin', groups: ['system:masters'] } } = request
  const resource =
    request.resource ?? chain.cluster.catalog.resourceOf(object.apiVersion, object.kind)?.gvr
  const authenticated = { ...user, groups: [...user.groups, 'system:authenticated'] }
  // This number makes generated names end in `xxxxx`, as the recordings have them.
  const ports = { answer: createScriptedClient({}), startedAt: STARTED_AT, random: () => 0.68 }
  return chain.admit({ operation: 'CREATE', ...request, resource, user: authenticated }, ports)
}

/** What the client sees, from a recording or from `answerOf`. */
export function answerText({
  allowed,
  code,
  reason = '',
  message = '',
  warnings,
}: Recorded): string {
  return JSON.stringify({ allowed, code, reason, message, warnings })
}

/** A result in the shape of the recordings. */
export function answerOf({ verdict, status, warnings }: ChainResult): Recorded {
  return { allowed: verdict === 'admitted', ...status, warnings }
}
