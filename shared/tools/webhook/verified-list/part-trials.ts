import { denies } from '../../../policy/decide.ts'
import { isOnTrial } from '../../../policy/trial.ts'
import { groupIntoEntries, type Prepared } from '../entries.ts'
import { checksImages, type PolicySource } from '../sources.ts'
import type { WebhookOptions } from '../types.ts'

/**
 * With the verified list, takes the trials out of the webhook of an image policy that denies and fails
 * open. That policy stops every unlisted Pod while a registry is down, and an entry has to pass all
 * policies of its webhook. It loses nothing by that, because a trial gives it no evidence for `required`.
 */
export async function partTrials(
  policies: readonly Prepared[],
  options: WebhookOptions,
): Promise<readonly Prepared[]> {
  const isTrial = ({ base }: PolicySource) => isOnTrial(base)
  const open = policies.filter(
    ({ source, failure }) => failure === 'ignore' && checksImages(source),
  )
  if (!options.replacements || !open.some(({ source }) => isTrial(source))) return policies
  const parted = new Map<PolicySource, Prepared['apart']>()
  for (const { sources } of await groupIntoEntries(open)) {
    const from = sources.find(({ base }) => denies(base))
    if (from === undefined) continue
    for (const source of sources.filter(isTrial)) parted.set(source, { from, kind: 'trials' })
  }
  return policies.map((each) => ({ ...each, apart: parted.get(each.source) ?? each.apart }))
}
