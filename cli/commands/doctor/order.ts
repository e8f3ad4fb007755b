import { type Diagnosis, fail, ok } from '#cli/common/webhooks/diagnosis.ts'
import { matchesLabels, NAMESPACE_NAME_LABEL, onlyName } from '#shared/policy/selector.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { isMutatingScope, POLICY_SCOPES, policyKey } from '#shared/policy/types.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { formatNames } from './names.ts'
import type { AppliedWebhook, AppliedWebhooks, ProbeTarget } from './types.ts'

const CHECK = 'order'

/** Checks that the applied webhooks run each MutatingPolicy once, in order, and before the pin. Silent without any. */
export function checkOrder(
  { cluster }: Pick<ProbeTarget, 'cluster'>,
  applied: AppliedWebhooks,
): Diagnosis[] {
  const webhooks = applied.webhooks.filter(({ phase, reach }) => phase === 'mutate' && reach)
  const pin = webhooks.findIndex(({ scope }) => !isMutatingScope(scope))
  const calls = applied.needed
    .filter(({ source }) => isMutatingScope(source.route))
    .map(({ source: { base } }) => ({
      policy: base,
      places: webhooks.flatMap((each, at) => (callsPolicy(each, base) ? at : [])),
    }))
    .filter(({ places }) => places.length > 0)
  if (calls.length === 0) return []
  const faults = {
    'after images are pinned': calls.filter(({ places }) => pin >= 0 && Math.max(...places) > pin),
    'more than once': calls.filter(
      ({ policy, places }) =>
        places.length > 1 ||
        (!policy.isReinvoked && places.some((at) => webhooks[at]?.reach?.isReinvoked)),
    ),
    'out of order': calls.filter(
      ({ places }, at) => Math.min(...places) < (calls[at - 1]?.places[0] ?? 0),
    ),
  }
  const found = Object.entries(faults)
    .filter(([, some]) => some.length > 0)
    .map(([how, some]) => `${formatNames(some.map(({ policy }) => policyKey(policy)))} ${how}`)
  if (found.length === 0)
    return [ok(CHECK, 'MutatingPolicies run in order, before images are pinned')]
  return [
    fail(
      CHECK,
      `the webhooks run ${found.join('; ')}`,
      adviseUpdate(
        { ...cluster, tool: applied.tool },
        `run \`countersign sync --cluster ${cluster.name}\``,
      ),
    ),
  ]
}

function callsPolicy(
  { scope, names, reach }: AppliedWebhook,
  { kind, name, namespace }: CompiledPolicy,
): boolean {
  return (
    scope === POLICY_SCOPES[kind] &&
    (names.length === 0 || names.includes(name)) &&
    (namespace === undefined ||
      matchesLabels(onlyName(reach?.namespaceSelector ?? {}), {
        [NAMESPACE_NAME_LABEL]: namespace,
      }))
  )
}
