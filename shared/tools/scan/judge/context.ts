import { MAX_REQUEST_CEL_COST } from '../../../limits/api-server.ts'
import type { ChainContext, ClusterState } from '../../apiserver/context.ts'
import type { StepLabel } from '../../apiserver/policies/select.ts'
import { bareNamespace, givenNamespace } from '../../apiserver/server/cluster.ts'
import { pastContext } from '../../apiserver/server/stored.ts'
import { StatusError } from '../../apiserver/status.ts'
import type { UnplacedFinding } from '../ports.ts'
import { API_SERVER } from '../report.ts'
import { describeUnknownNamespace } from './guesses.ts'

export const SERVER_LABEL: StepLabel = { name: API_SERVER }

/**
 * The context of one request. It traces nothing, and records each assumption as an unknown reason.
 */
export interface TrackingContext extends ChainContext {
  /** Records why the current evaluation is unknown. The first reason is kept. */
  markUnknown(text: string): void
  /** Returns and clears that reason. */
  takeUnknownReason(): string | undefined
}

export function describeAssumption(text: string): string {
  return `the scan would have to assume that ${text}`
}

export function createTrackingContext(cluster: ClusterState, now: number): TrackingContext {
  let first: string | undefined
  let spent = 0
  const markUnknown = (text: string) => {
    first ??= text
  }
  return Object.assign(pastContext(cluster, now), {
    isTraced: false,
    markUnknown,
    takeUnknownReason() {
      const taken = first
      first = undefined
      return taken
    },
    assume: (text: string) => markUnknown(describeAssumption(text)),
    dependsOnVersion: markUnknown,
    namespace(name: string) {
      const given = givenNamespace(cluster, name)
      if (given || cluster.isComplete) return given
      markUnknown(describeUnknownNamespace(name))
      return bareNamespace(name)
    },
    charge(cost: number) {
      spent += cost
      if (spent <= MAX_REQUEST_CEL_COST) return
      const message = `the policies cost more than ${MAX_REQUEST_CEL_COST} in total, so the request may time out`
      throw new StatusError({ code: 504, reason: 'Timeout', message })
    },
  })
}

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
