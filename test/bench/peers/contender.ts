import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import type { Images } from './images.ts'

export type Role = 'countersign' | 'ratify' | 'cosign' | 'bare' | 'floor'

/** Webhooks that an API server can call. */
export interface Webhooks {
  name: string
  role: Role
  /** Only the Pods of this namespace reach it. */
  namespace: string
  /** Its mutating and its validating webhook configuration. */
  configurations: { kind: string }[]
  /** What its policies demand of each container. */
  securityContext?: object
}

/** A running webhook server. */
export interface Contender extends Webhooks {
  /** The process whose CPU and memory count. */
  pid: number
  /** A process in its path that does not count. */
  adapterPid?: number
}

/** What every contender starts with. */
export interface Ground {
  workspace: Workspace
  tls: DevCertificates
  images: Pick<Images, 'host' | 'keyFile'>
}

/** What the work gives. If it fails, its name and the reason are printed and the rest goes on. */
export type Attempt = <T>(name: string, work: () => Promise<T>) => Promise<T | undefined>

export function onlyNamespace(name: string): object {
  return {
    matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values: [name] }],
  }
}

/**
 * Starts a server and returns its process id. Its log goes to a file, as reading a pipe would slow
 * the process that measures, and Go's collector has its default setting, as in a cluster.
 */
export async function serveLogged(
  workspace: Workspace,
  port: number,
  command: readonly string[],
): Promise<number> {
  const log = path.join(workspace.folder, `${port}.log`)
  const args = ['-c', 'unset GOGC; exec "$@" >"$0" 2>&1', log, ...command]
  try {
    return (await workspace.serve('sh', args, () => accepts(port))).child.pid!
  } catch {
    throw new Error(`${command[0]} did not start:\n${readFileSync(log, 'utf8').slice(-4000)}`)
  }
}

async function accepts(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  socket.destroy()
  return true
}
