import { groupsOf } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'

/** Something that is wrong with a deployment. */
export interface Fault {
  /**
   * - `broken`: the new version cannot do its work.
   * - `denial`: it denies workloads that the serving version admits.
   * - `caller`: it refuses a cluster that calls the functions.
   * - `unblocked`: a cluster's `policies` leaves out a block.
   * - `fallback`: it has not loaded the policy bundle, and uses the policies of its build.
   * - `unknown`: something that the deployment may break could not be looked at.
   * - `earlier`: the serving version has the same fault.
   * - `note`: it may be harmless.
   */
  kind: 'broken' | 'denial' | 'caller' | 'unblocked' | 'fallback' | 'unknown' | 'earlier' | 'note'
  /** Absent if the fault is the same for all clusters. */
  cluster?: string
  message: string
}

/** The kinds of fault that `--force` accepts. Each text tells the user when forcing is right. */
const FORCEABLE: Partial<Record<Fault['kind'], string>> = {
  denial: 'those workloads are meant to be denied (for example because you revoked a key)',
  caller:
    'those clusters are ready for the change or meant to be locked out (for example because a token leaked)',
  unblocked: 'those clusters are meant to go on admitting the blocked images',
  fallback:
    'the functions are meant to use these policy files until they can load a bundle (for example because you replaced its key)',
  unknown: 'you cannot fix the login and want to deploy without that part of the check',
}

/** The faults that stop this deployment under `deployCheck: stop`. */
export function selectStopping(faults: readonly Fault[], { isForced }: Job): Fault[] {
  return faults.filter(({ kind }) => kind === 'broken' || (kind in FORCEABLE && !isForced))
}

/** Undefined if `--force` would not get past these faults. */
export function adviseOnForce(faults: readonly Fault[]): string | undefined {
  if (faults.some(({ kind }) => kind === 'broken')) return undefined
  const reasons = new Set(faults.flatMap(({ kind }) => FORCEABLE[kind] ?? []))
  return `If ${[...reasons].join(', and if ')}, run \`npm run deploy -- --force\`.`
}

/**
 * Returns a function that prints faults. It never repeats a fault, and prints one line for all
 * clusters that have the same fault.
 */
export function createFaultPrinter(job: Job) {
  const printed = new Set<string>()
  const getLabel = (fault: Fault) => {
    if (fault.kind === 'earlier') return 'warning, not caused by this deployment'
    if (fault.kind === 'note' || job.config.deployCheck === 'warn') return 'warning'
    return selectStopping([fault], job).length > 0 ? 'error' : 'warning, accepted by --force'
  }
  return (faults: readonly Fault[], label?: string): void => {
    const lines = faults
      .map((fault) => ({ ...fault, label: label ?? getLabel(fault) }))
      .filter((line) => !printed.has(JSON.stringify(line)) && printed.add(JSON.stringify(line)))
      .sort((a, b) => Number(a.label === 'error') - Number(b.label === 'error'))
    for (const same of groupsOf(lines, (line) => `${line.label} ${line.message}`)) {
      const clusters = same.flatMap(({ cluster }) => cluster ?? []).join(', ')
      job.io.err(`${same[0].label}: ${clusters && `${clusters}: `}${same[0].message}\n`)
    }
  }
}
