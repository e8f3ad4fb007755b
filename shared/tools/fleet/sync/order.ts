import type { ProbeReport } from '../../../admission/probe-report.ts'
import { AdmissionError } from '../../../errors.ts'

/** What one function runs. One from before the report tells only its policy set. */
export type Deployed = Pick<ProbeReport, 'policySet'> & Partial<ProbeReport>

/** The policies that a sync writes webhooks for. Only those of a policy bundle have a sequence. */
export type Synced = Pick<ProbeReport, 'policySet' | 'sequence'>

/** Throws `POLICY_BUNDLE_REFUSED` if a function runs a newer policy bundle than this one. */
export function refuseOlderBundle(
  sequence: number | undefined,
  deployed: readonly Deployed[],
): void {
  const newest = Math.max(...deployed.flatMap((each) => each.sequence ?? []))
  if (sequence === undefined || newest <= sequence) return
  throw new AdmissionError(
    'POLICY_BUNDLE_REFUSED',
    `the store serves policy bundle ${sequence}, but the functions run bundle ${newest}, so nothing was written: publish bundle ${newest} again, or sign the policies that you want with a higher --sequence`,
  )
}

/** Why the functions may run newer policies than the synced ones. Undefined if they do not. */
export function explainMayBeNewer(
  { policySet, sequence }: Synced,
  deployed: readonly Deployed[],
): string | undefined {
  if (deployed.length === 0)
    return 'the functions did not say which policies they run, directly or to a dry-run Pod'
  // Such an instance says nothing of the others, which may have any bundle.
  if (deployed.some(({ source }) => source === 'fallback' || source === 'none'))
    return 'a function has not loaded its policy bundle'
  const isOlder = (each: Deployed) =>
    sequence !== undefined && each.sequence !== undefined && each.sequence < sequence
  const other = deployed.find((each) => each.policySet !== policySet && !isOlder(each))
  return other && `the functions run ${describeDeployed(other)}, which may be newer`
}

/** `policy set 0123456789ab of bundle 7`. */
export function describeDeployed({ policySet, sequence }: Deployed): string {
  return `policy set ${policySet}${sequence === undefined ? '' : ` of bundle ${sequence}`}`
}
