import type { StepLabel } from '../../apiserver/policies/select.ts'
import type { UnplacedFinding } from '../ports.ts'
import { API_SERVER } from '../report.ts'

export const SERVER_LABEL: StepLabel = { name: API_SERVER }

/** A finding that names no field yet. */
export function createFinding(
  { name, parent, param, place }: StepLabel,
  verdict: UnplacedFinding['verdict'],
  check: string,
  message: string,
): UnplacedFinding {
  return {
    verdict,
    policy: name,
    binding: parent || undefined,
    param,
    check,
    checkPlace: place,
    message,
    fields: [],
  }
}
