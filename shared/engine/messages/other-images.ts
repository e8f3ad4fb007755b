import { isPinned } from '../../image/pin.ts'
import { evaluateAll } from '../evaluation.ts'
import type { Finding } from '../finding.ts'
import type { Resolver } from '../host-calls/resolver.ts'
import { withFailingImages } from './failing-images.ts'
import { type Evaluated, exemptOthers } from './reevaluate.ts'
import { withFailures } from './summary.ts'

/**
 * A tag that cannot be resolved ends a policy before it verifies anything. This evaluates the policy
 * for the images that have a digest, so that the denial names those that fail too, and does not ask
 * for another try that an unsigned image would make useless.
 */
export async function withOtherImages(
  finding: Finding,
  { view, callCache, exemptions, resolver }: Evaluated & { resolver: Resolver },
): Promise<Finding> {
  const { prepared, status, isUnpinned, images, failures } = finding
  const pinned = images.filter(isPinned)
  if (status !== 'error' || !isUnpinned || !failures || pinned.length === 0) return finding
  const only = new Map([[prepared, exemptOthers(pinned, exemptions.get(prepared))]])
  const found = await evaluateAll([prepared], view, { callCache, resolver, exemptions: only })
  const others = withFailingImages(found, { view, callCache, exemptions })
    // The summary of an error does not follow the policy's message, so it has to quote that.
    .flatMap(({ failures = [], message }) => failures.map((each) => ({ reason: message, ...each })))
    .filter(({ image }) => pinned.includes(image))
  return withFailures(finding, [...failures, ...others])
}
