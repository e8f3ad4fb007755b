import type { TraceStep } from '#shared/chain/trace.ts'
import type { ChainResult, Simulation } from '#shared/chain/types.ts'
import { JsonDouble, stringifyJson } from '#shared/json.ts'
import { kubernetesYaml } from '../common/kubernetes-yaml.ts'
import { forTerminal } from '../common/terminal.ts'

/** The worst verdict of all requests. */
export function overallVerdict(simulations: readonly Simulation[]): ChainResult['verdict'] {
  const verdicts = simulations.map(({ result }) => result.verdict)
  return (['refused', 'undecided'] as const).find((each) => verdicts.includes(each)) ?? 'admitted'
}

/** What `--output json` and `--output yaml` print. */
export function simulationData(simulations: readonly Simulation[], notes: readonly string[]) {
  const requests = simulations.map(({ title, owner, request, result }) => {
    const { operation, resource, subresource, namespace, user, dryRun } = request
    return {
      title,
      owner,
      operation,
      resource,
      subresource,
      namespace,
      user,
      dryRun,
      ...result,
      steps: result.steps.map(stepData),
    }
  })
  return { verdict: overallVerdict(simulations), requests, notes }
}

function stepData({ call, ...step }: TraceStep) {
  if (call === undefined) return step
  const { exchanges, ...settings } = call
  return { ...step, ...settings, answeredBy: exchanges.at(-1)?.reply.by }
}

/** A copy of plain data with each scalar replaced. Undefined members are left out. */
export function mapScalars(value: unknown, replace: (scalar: unknown) => unknown): unknown {
  if (typeof value !== 'object' || value === null || value instanceof JsonDouble)
    return replace(value)
  if (Array.isArray(value)) return value.map((item) => mapScalars(item, replace))
  const members = Object.entries(value).filter(([, member]) => member !== undefined)
  return Object.fromEntries(members.map(([key, member]) => [key, mapScalars(member, replace)]))
}

export function yamlText(data: unknown): string {
  return kubernetesYaml(
    mapScalars(data, (each) => (each instanceof JsonDouble ? each.value : each)),
  )
}

/** Indented JSON that keeps 64-bit integers and `1.0`, which `JSON.stringify` alone cannot. */
export function jsonText(data: unknown): string {
  const mark = crypto.randomUUID()
  const marked = (_: string, value: unknown) =>
    typeof value === 'bigint' || value instanceof JsonDouble ? mark + stringifyJson(value) : value
  return `${forTerminal(JSON.stringify(data, marked, 2).replaceAll(new RegExp(`"${mark}([^"]+)"`, 'g'), '$1'))}\n`
}
