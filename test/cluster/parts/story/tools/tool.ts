import type { Result } from '../../workspace.ts'
import type { Workload } from '../workloads.ts'

/** What a team deploys with. It reads its workloads anew for each call, as it would read its files. */
export interface Tool {
  /** Applies the workloads as they are written now. */
  apply(): Promise<Result>
  /** Applies the same once more. Returns what the tool still finds to change after that, or an empty text. */
  applyAgain(): Promise<string>
  /** Restarts some of its workloads in the way that is usual for the tool. */
  restart(workloads: readonly Workload[]): Promise<Result>
  /** Notes the present revision of some workloads. Returns the function that goes back to it. */
  mark(workloads: readonly Workload[]): Promise<() => Promise<Result>>
}

/** Notes how the workloads are written. Returns the function that reverts all later edits. */
export function markFiles(workloads: readonly Workload[]): () => void {
  const copies = workloads.map((each) => structuredClone(each))
  return () => {
    for (const [at, each] of workloads.entries()) Object.assign(each, copies[at])
  }
}

/** The restart and the rollback of a tool that does both by applying edited files. */
export function byEditingFiles(apply: Tool['apply']): Pick<Tool, 'restart' | 'mark'> {
  return {
    restart(workloads) {
      for (const each of workloads) each.restarts++
      return apply()
    },
    async mark(workloads) {
      const revert = markFiles(workloads)
      return () => {
        revert()
        return apply()
      }
    },
  }
}
