import type { ChainContext, ClusterState } from '../../apiserver/context.ts'
import { bareNamespace, givenNamespace } from '../../apiserver/server/cluster.ts'
import { pastContext } from '../../apiserver/server/stored.ts'
import { StatusError } from '../../apiserver/status.ts'
import { MAX_REQUEST_CEL_COST } from '../../limits/api-server.ts'
import { namespaceDoubt } from './guesses.ts'

/** The context of one request. It traces nothing, and turns every guess into a doubt. */
export interface DoubtingContext extends ChainContext {
  /** Keeps the first reason to distrust what is being evaluated. */
  doubt(text: string): void
  /** That reason, if there was one since the last call. */
  takeDoubt(): string | undefined
}

export function assumptionDoubt(text: string): string {
  return `it would have to assume that ${text}`
}

export function doubtingContext(cluster: ClusterState, now: number): DoubtingContext {
  let first: string | undefined
  let spent = 0
  const doubt = (text: string) => {
    first ??= text
  }
  return Object.assign(pastContext(cluster, now), {
    isTraced: false,
    doubt,
    takeDoubt() {
      const taken = first
      first = undefined
      return taken
    },
    assume: (text: string) => doubt(assumptionDoubt(text)),
    namespace(name: string) {
      const given = givenNamespace(cluster, name)
      if (given || cluster.isComplete) return given
      doubt(namespaceDoubt(name))
      return bareNamespace(name)
    },
    charge(cost: number) {
      spent += cost
      if (spent <= MAX_REQUEST_CEL_COST) return
      const message = `the policies cost more than ${MAX_REQUEST_CEL_COST} in all, which may outlast the request`
      throw new StatusError({ code: 504, reason: 'Timeout', message })
    },
  })
}
