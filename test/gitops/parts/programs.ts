import { appendFileSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { waitForCrds } from '../../cluster/parts/crds.ts'
import { findProgram, isMissing, MISSING } from '../../cluster/parts/programs.ts'
import type { Stage } from '../../cluster/parts/stage.ts'
import { type Running, succeeded, type Workspace } from '../../cluster/parts/workspace.ts'
import { isIsolated } from './network.ts'

export const ARGO_CD = ['argocd', 'redis-server', 'git', 'kustomize', 'helm']

export const findMissing = (programs: readonly string[]) => programs.filter(isMissing)

/** Whether a tool that consists of these programs can run here. */
export function canRun(programs: readonly string[]): boolean {
  return MISSING.length === 0 && findMissing(programs).length === 0 && isIsolated()
}

/** Creates a tool's CRDs, which are in `crds` beside the folder of its program. */
export async function installCrds({ plane }: Stage, program: string): Promise<void> {
  const folder = path.join(realpathSync(findProgram(program)!), '../../crds')
  succeeded(await plane.kubectl(`create --validate=false -f ${folder}`))
  await waitForCrds(plane.api)
}

export interface ToolServer {
  /** The program and its arguments. */
  command: readonly string[]
  env?: Record<string, string>
  isReady(): Promise<boolean>
}

/** Starts a server of a tool, and waits until it is ready. `TOOLS_LOG=FILE` records what it logs from then on. */
export async function serveTool(
  workspace: Workspace,
  { command, env = {}, isReady }: ToolServer,
): Promise<Running> {
  if (!isIsolated()) {
    throw new Error(
      `${command[0]} was not started, because it may listen on every interface and this network has more than loopback. Run npm run test:gitops.`,
    )
  }
  const variables = Object.entries(env).map((pair) => pair.join('='))
  const server = await workspace.serve('env', [...variables, ...command], isReady)
  const { TOOLS_LOG } = process.env
  if (TOOLS_LOG) {
    for (const stream of [server.child.stdout, server.child.stderr])
      stream?.on('data', (text) => appendFileSync(TOOLS_LOG, text))
  }
  return server
}
