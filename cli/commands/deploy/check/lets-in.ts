import { findLetIn, refuseComparison } from '#cli/common/lets-in/compare.ts'
import { renderLetsIn } from '#cli/common/lets-in/render.ts'
import { escapeOutput } from '#cli/common/output/terminal.ts'
import { isOtherCode } from '#shared/deployment/changes.ts'
import type { LetsIn } from '#shared/tools/fleet/audit/lets-in.ts'
import type { Job } from '../job.ts'
import type { Baseline } from './baseline.ts'

/** Prints what the files let in that the serving version does not. A first deployment prints nothing. */
export function printLetsIn({ io }: Job, baseline: Baseline | undefined): void {
  if (baseline !== undefined && baseline.serving === undefined) return
  io.out(escapeOutput(io, renderLetsIn(compareWithServing(baseline), io)))
}

function compareWithServing(baseline: Baseline | undefined): LetsIn {
  const { description, snapshot } = baseline?.serving ?? {}
  const refuse = (why: string) =>
    refuseComparison(`${why}: run \`countersign audit --policies\` beside the deployed files`)
  if (baseline && description && isOtherCode(description, baseline.files))
    return refuse('the serving version is another release or build of Countersign')
  if (!baseline || !snapshot) return refuse('the serving version does not report its policies')
  const { deployment } = baseline
  const hasBundle =
    deployment.config.policyBundle !== undefined ||
    'policyBundle.onUnavailable' in snapshot.settings
  const notCompared = hasBundle
    ? ['the policy bundle, whose policies the functions use in place of these files']
    : []
  return findLetIn(snapshot, deployment, Date.now(), notCompared)
}
