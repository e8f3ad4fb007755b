import { printRow, type Verdict } from '../peers/report.ts'
import type { Size } from './documents.ts'

export const EQUAL_CLUSTERS = 30

/** `status` for all of those may take this many times the CPU for one. */
const MAX_FLEET_RATIO = 2

/** A Pod may cost the API server this many times as much with the digest map's policy as without. */
const MAX_MAP_RATIO = 4

/** A command may take this many times the CPU with a default-deny policy as without. */
const MAX_DEFAULT_DENY_RATIO = 1.25

/** A figure may grow by this factor more than the cluster does, for noise. */
const NOISE = 1.25

export interface CommandFigures {
  name: string
  /** Seconds. */
  cpu: number
  megabytes: number
  registryRequests: number
  apiRequests: number
}

/** The API server's CPU time. */
export interface ServerFigures {
  acceptingMs: number
  /** For a Pod without any webhooks. */
  unguardedMs: number
  listedMs: number
  /** The webhook calls for a listed Pod. */
  calls: number
  /** The policies that need the functions even for a listed Pod. */
  blocking: readonly string[]
}

export interface Figures {
  scale: number
  commands: readonly CommandFigures[]
  server: ServerFigures
  /** What shows that a command did not do its job, so that its figures mean nothing. */
  failures: readonly string[]
}

/** Seconds of CPU. */
export interface FleetFigures {
  one: number
  all: number
}

/** The API server's milliseconds of CPU for a Pod, with and without the digest map's policy. */
export interface MapFigures {
  name: string
  withMs: number
  withoutMs: number
}

/** A command's seconds of CPU, with and without a default-deny policy. */
export interface DefaultDenyFigures {
  name: string
  withCpu: number
  withoutCpu: number
}

const COLUMNS = {
  cpu: 'CPU seconds',
  megabytes: 'peak MB',
  registryRequests: 'to the registry',
  apiRequests: 'to the cluster',
} as const

const MEASURES = Object.keys(COLUMNS) as (keyof typeof COLUMNS)[]

export function printSize(size: Size, fromLibrary: number): void {
  const { workloads, pods, namespaces, policies, exceptions } = size
  const origin =
    fromLibrary === 0
      ? "all our own, since --cluster-policies names no checkout of Kyverno's library"
      : `${fromLibrary} of them from Kyverno's library`
  console.log(`\n${workloads} workloads with ${pods} Pods in ${namespaces} namespaces`)
  console.log(`${exceptions} exceptions and ${policies} ValidatingPolicies, ${origin}`)
  printRow('', Object.values(COLUMNS))
}

export function printCommand(figures: CommandFigures): void {
  printRow(
    figures.name,
    MEASURES.map((measure) => figures[measure].toFixed(measure === 'cpu' ? 1 : 0)),
  )
}

export function printServer(server: ServerFigures): void {
  const { acceptingMs, unguardedMs, listedMs, calls, blocking } = server
  const against = `×${(listedMs / unguardedMs).toFixed(1)} of ${unguardedMs.toFixed(1)} ms without webhooks`
  console.log(`  The API server's CPU for accepting the webhooks: ${acceptingMs.toFixed(0)} ms`)
  console.log(`  The API server's CPU for a listed Pod: ${listedMs.toFixed(1)} ms, ${against}`)
  console.log(`  Webhook calls for a listed Pod: ${calls.toFixed(1)}`)
  console.log(`  Policies that block listed Pods in an outage: ${blocking.join(', ') || 'none'}`)
}

/**
 * Nothing may grow faster than the cluster. Each policy is evaluated for each workload, so a command's
 * CPU is compared in two steps: `between` has the policies of `large` and the workloads of `small`.
 * A figure that was not measured misses its target.
 */
export function checkGrowth(small: Figures, between: Figures, large: Figures): Verdict[] {
  const limit = (large.scale / small.scale) * NOISE
  const check = (what: string, before = Number.NaN, after = Number.NaN): Verdict => {
    const growth = before === 0 && after === 0 ? 1 : after / before
    const text = `${what}: ×${growth.toFixed(1)}, at most ${limit.toFixed(1)}`
    return { text, isMet: growth > 0 && growth <= limit }
  }
  return [
    ...small.commands.flatMap((before) => {
      const [middle, after] = [between, large].map(({ commands }) =>
        commands.find(({ name }) => name === before.name),
      )
      return [
        check(`${before.name}, CPU with more policies`, before.cpu, middle?.cpu),
        check(`${before.name}, CPU with more workloads`, middle?.cpu, after?.cpu),
        ...MEASURES.filter((measure) => measure !== 'cpu').map((measure) =>
          check(`${before.name}, ${COLUMNS[measure]}`, before[measure], after?.[measure]),
        ),
      ]
    }),
    check('accepting the webhooks', small.server.acceptingMs, large.server.acceptingMs),
    check('a listed Pod', small.server.listedMs, large.server.listedMs),
  ]
}

export function checkFleet({ one, all }: FleetFigures): Verdict {
  const ratio = all / one
  const text = `${EQUAL_CLUSTERS} equal clusters take ${all.toFixed(1)} s of CPU, and one ${one.toFixed(1)} s: ×${ratio.toFixed(2)}, at most ${MAX_FLEET_RATIO}`
  return { text, isMet: ratio > 0 && ratio <= MAX_FLEET_RATIO }
}

export function checkDefaultDeny({ name, withCpu, withoutCpu }: DefaultDenyFigures): Verdict {
  const ratio = withCpu / withoutCpu
  const text = `${name}: ${withCpu.toFixed(1)} s, and ${withoutCpu.toFixed(1)} s without the policy: ×${ratio.toFixed(2)}, at most ${MAX_DEFAULT_DENY_RATIO}`
  return { text, isMet: ratio > 0 && ratio <= MAX_DEFAULT_DENY_RATIO }
}

export function checkMap({ name, withMs, withoutMs }: MapFigures): Verdict {
  const ratio = withMs / withoutMs
  const text = `${name}: ${withMs.toFixed(1)} ms, and ${withoutMs.toFixed(1)} ms without the policy: ×${ratio.toFixed(1)}, at most ${MAX_MAP_RATIO}`
  return { text, isMet: ratio > 0 && ratio <= MAX_MAP_RATIO }
}
