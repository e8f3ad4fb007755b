import { fetchTo } from '#functions/adapters/cluster-access.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { readVariable } from '#functions/adapters/variables.ts'
import type { ControllerConfig } from '#functions/deployment/config.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'

/** A client with the controller's own login. An EKS token lasts 15 minutes, and so longer than a run. */
export async function logIn(
  controller: ControllerConfig,
  platform: Platform,
  signal: AbortSignal,
): Promise<KubeClient> {
  const { server, eks, tokenEnv = '' } = controller
  const { now = Date.now } = platform
  const token = eks
    ? await (await import('#functions/adapters/aws/eks.ts')).createEksToken(eks, platform, now())
    : await readVariable(platform, tokenEnv, signal)
  const fetch = fetchTo(controller, platform)
  const authorization = `Bearer ${token}`
  return new KubeClient(
    (path, init) => fetch(server + path, { ...init, headers: { ...init.headers, authorization } }),
    signal,
  )
}
