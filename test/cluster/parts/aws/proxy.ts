import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { AWS_ENV, type Workspace } from '../workspace.ts'
import { type Account, ECR } from './account.ts'
import type { Statement } from './iam.ts'
import { openProxyFiles, type ProxyState } from './proxy-files.ts'
import type { ProxyPorts, ProxySettings } from './proxy-process.ts'

const PROGRAM = fileURLToPath(new URL('./proxy-process.ts', import.meta.url))

export type AwsProxy = Awaited<ReturnType<typeof startAwsProxy>>

/**
 * Stands in front of moto, and as ECR in front of a registry. moto enforces no IAM, so this records
 * each call and refuses those that the caller's role does not allow. A caller's access key is its name.
 * It has a process of its own, because a busy test would delay a call to KMS beyond its short timeout.
 */
export async function startAwsProxy(workspace: Workspace, { moto }: Account, registryHost: string) {
  const { ca, ...tls } = await createDevCertificates({ hosts: [ECR] })
  const caFile = workspace.write('aws-proxy/ecr-ca.pem', ca)
  const folder = path.dirname(caFile)
  const files = openProxyFiles(folder)
  const change = (part: Partial<ProxyState>) => files.writeState({ ...files.readState(), ...part })
  files.writeState({ roles: {}, isKmsDown: false })
  const ports = await startProcess(workspace, { folder, moto, registryHost, tls })
  const env = {
    ...AWS_ENV,
    AWS_ENDPOINT_URL: `http://127.0.0.1:${ports.api}`,
    REGISTRY_PORT: `${ports.registry}`,
    NODE_EXTRA_CA_CERTS: caFile,
    NODE_OPTIONS: `--import=${new URL('./reroute.mjs', import.meta.url)}`,
  }
  /** The variables that lead a caller's calls here. */
  const logIn = (caller: string): Record<string, string> => ({ ...env, AWS_ACCESS_KEY_ID: caller })
  return {
    readCalls: files.readCalls,
    listRefused: () => files.readCalls().filter(({ allowed }) => !allowed),
    logIn,
    ecr: { port: ports.registry, ca },
    /** Gives a caller this role. Returns what `logIn` does. */
    assumeRole(caller: string, role: readonly Statement[]): Record<string, string> {
      change({ roles: { ...files.readState().roles, [caller]: role } })
      return logIn(caller)
    },
    /** Runs `work` while KMS cuts every connection, also those of the workspace's commands. */
    async whileKmsIsDown(work: () => Promise<void>): Promise<void> {
      change({ isKmsDown: true })
      workspace.env.AWS_ENDPOINT_URL_KMS = env.AWS_ENDPOINT_URL
      await work().finally(() => {
        change({ isKmsDown: false })
        delete workspace.env.AWS_ENDPOINT_URL_KMS
      })
    },
  }
}

async function startProcess(workspace: Workspace, settings: ProxySettings): Promise<ProxyPorts> {
  const args = [PROGRAM, JSON.stringify(settings)]
  const { child, ended } = workspace.start(process.execPath, args, { input: null })
  // A caller would report only a refused connection.
  child.stderr!.pipe(process.stderr, { end: false })
  const failed = ended.then(({ code }) => {
    throw new Error(`the AWS proxy has ended with exit code ${code}`)
  })
  const [line] = await Promise.race([once(createInterface(child.stdout!), 'line'), failed])
  return JSON.parse(line)
}
