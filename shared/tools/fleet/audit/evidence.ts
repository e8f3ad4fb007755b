import { pinnedDigest } from '../../../image/pin.ts'
import type { KeyVersion } from '../../../signature/types.ts'
import type { RunningPod } from './pod.ts'
import { isEvaluatedAs, selectContainers } from './replay.ts'
import type { RunningResult } from './same-content.ts'

/** A signature or attestation of a running digest that an attestor verified. */
export interface Evidence {
  policy: string
  attestor: string
  attestation: string | undefined
  keyVersion: KeyVersion | undefined
  digest: string
}

export function listEvidence({ result, containers }: RunningResult, pod: RunningPod): Evidence[] {
  return result.checks.flatMap(
    ({ status, image, attestor, attestation, keyVersion, platformDigest }) => {
      const at = containers.findIndex((each) => each.digest && isEvaluatedAs(each, image))
      const isTagOnly = at < 0 && selectContainers(pod.containers, [image]).length > 0
      const digest = pinnedDigest(image)
      if (status !== 'verified' || digest === undefined || isTagOnly) return []
      return [
        {
          policy: result.policy,
          attestor,
          attestation,
          keyVersion,
          digest: platformDigest ?? digest,
        },
      ]
    },
  )
}
