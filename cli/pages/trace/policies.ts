import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { denies } from '#shared/policy/decide.ts'
import { type CompiledPolicy, getClusterScope, policyKey } from '#shared/policy/types.ts'
import type { InputPlace } from '#shared/tools/apiserver/source.ts'
import type { TraceStep } from '#shared/tools/apiserver/trace.ts'
import type { Simulation } from '#shared/tools/apiserver/types.ts'
import { parseLeniently } from '#shared/tools/apiserver/webhooks/go-json.ts'

/**
 * Gives the steps of Countersign's webhooks the policies that acted in them. Generated webhooks have
 * no source file, so their steps also point at their policy.
 */
export function withPolicies(simulation: Simulation, all: readonly CompiledPolicy[]): Simulation {
  const { request, result } = simulation
  const inNamespace = all.filter(
    ({ namespace = request.namespace }) => namespace === request.namespace,
  )
  const steps = result.steps.map((step) => {
    if (!step.stage.endsWith('webhook')) return step
    const [, scope = 'ivpol'] = /(?:^|\.)n?([vm]pol)[-.]/.exec(step.name) ?? []
    const own = inNamespace.filter((each) => getClusterScope(each) === scope)
    const policies = findActing(step, own).map(({ kind, name, source }) => ({
      kind,
      name,
      place: toPlace(source),
    }))
    const named = own.find(
      ({ name }) =>
        [' ', ':'].some((end) => step.reason.includes(`Policy ${name}${end}`)) ||
        step.name.startsWith(`${name}.`),
    )
    const place = step.place ?? toPlace(named?.source) ?? policies[0]?.place
    return { ...step, ...(place && { place }), ...(policies.length > 0 && { policies }) }
  })
  return { ...simulation, result: { ...result, steps } }
}

/**
 * Finds the policies that changed the object or objected to it. Several share a webhook, so only
 * the explanation in its response can tell.
 */
function findActing(
  { outcome, call }: TraceStep,
  own: readonly CompiledPolicy[],
): CompiledPolicy[] {
  const reply = call?.exchanges.at(-1)?.reply
  if (reply?.type !== 'response' || outcome === 'passed') return []
  const parsed = parseLeniently(reply.body)
  const records = 'value' in parsed ? objectsAt(parsed.value, 'explanation', 'policies') : []
  const keys = records
    .filter(({ status, mutated }) =>
      outcome === 'changed' ? mutated : status === 'fail' || status === 'error',
    )
    .map((record) => stringAt(record, 'policy'))
  // The variants of a policy for Pod controllers have its key too, so the first one is taken.
  return [...new Set(keys)]
    .flatMap((key) => own.find((policy) => policyKey(policy) === key) ?? [])
    .filter((policy) => outcome !== 'denied' || denies(policy))
}

function toPlace(source = ''): InputPlace | undefined {
  const [, file, line] = /^(.+):(\d+)$/.exec(source) ?? []
  return file === undefined ? undefined : { file, line: Number(line), column: 1 }
}
