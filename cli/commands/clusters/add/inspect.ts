import type { Io } from '#cli/common/io.ts'
import { type Context, readContext } from '#cli/common/kubeconfig/context.ts'
import { createTransport } from '#cli/common/kubeconfig.ts'
import { hashToken } from '#cli/common/logins/token.ts'
import { hasRight } from '#shared/cluster/access-review.ts'
import { isForbidden, KubeClient } from '#shared/cluster/kube-client.ts'
import type { PlatformName } from '#shared/cluster/types.ts'
import type { EksCluster } from '#shared/deployment/config.ts'
import { stringAt } from '#shared/json/fields.ts'
import { withOwnListeners, withTimeout } from '#shared/timeout.ts'
import {
  findGitOpsToolOfAny,
  type GitOpsTool,
} from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import { listAdmissionObjects, listUrls } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { recognizeCluster } from '#shared/tools/fleet/recognize.ts'

/** For a cluster's first answer, milliseconds. A kubeconfig often has contexts of clusters that are gone. */
const FIRST_ANSWER_TIMEOUT_MS = 15_000

const CREATE_WEBHOOKS = {
  group: 'admissionregistration.k8s.io',
  resource: 'validatingwebhookconfigurations',
  verb: 'create',
}

/** What a context shows of its cluster. */
export interface Inspected {
  context: string
  client: KubeClient
  /** Equal for two contexts of one cluster, also if one goes through a proxy such as Rancher. */
  id: string
  server: string
  /** PEM. Absent for a public CA. */
  ca?: string
  /** The keys of the context that only kubectl knows, and no login of the functions. */
  kubectlOnly: string[]
  platform?: PlatformName
  kubernetes: string
  eks?: EksCluster
  mayWriteWebhooks: boolean
  /** The hashes of the tokens in its webhooks. */
  appliedTokens: string[]
  /** The GitOps tool that applies its webhooks, if one does. */
  webhookTool?: GitOpsTool | undefined
}

/** Asks a context's cluster about itself. It changes nothing. Throws `AdmissionError`. */
export async function inspectContext(
  io: Io,
  name: string,
  kubeconfig: string | undefined,
): Promise<Inspected> {
  const access = { name, kubeconfig, io: { ...io, signal: withOwnListeners(io.signal) } }
  const context = await readContext(access)
  const transport = await createTransport(context, access)
  const client = new KubeClient(transport, access.io.signal)
  const { server, cluster } = context
  const address = server.origin + server.pathname.replace(/\/$/, '')
  const limit = { what: address, code: 'CLUSTER_UNAVAILABLE' } as const
  const mayWriteWebhooks = await withTimeout(
    access.io.signal,
    FIRST_ANSWER_TIMEOUT_MS,
    limit,
    (signal) => hasRight(new KubeClient(transport, signal), CREATE_WEBHOOKS),
  )
  const [recognized, system, objects] = await Promise.all([
    recognizeCluster(client, server),
    client
      .get({ apiVersion: 'v1', resource: 'namespaces', namespace: '' }, 'kube-system')
      .catch(ifForbidden),
    listAdmissionObjects(client).catch(ifForbidden),
  ])
  const ca = cluster['certificate-authority-data']
  const eks = recognized.platform === 'eks' ? findEksCluster(name, context) : undefined
  return {
    context: name,
    client,
    id: stringAt(system, 'metadata', 'uid') || `${address} ${ca}`,
    server: address,
    ...(ca && { ca }),
    kubectlOnly: (['insecure-skip-tls-verify', 'tls-server-name', 'proxy-url'] as const).filter(
      (key) => cluster[key],
    ),
    ...recognized,
    ...(eks && { eks }),
    mayWriteWebhooks,
    appliedTokens: await Promise.all(listUrls(objects ?? []).map(({ token }) => hashToken(token))),
    webhookTool: findGitOpsToolOfAny((objects ?? []).filter((each) => listUrls([each]).length > 0)),
  }
}

export function ifForbidden(thrown: unknown): undefined {
  if (isForbidden(thrown)) return undefined
  throw thrown
}

/** From the context that `aws eks update-kubeconfig` writes, or else from the arguments of its plugin. */
function findEksCluster(name: string, { server, user }: Context): EksCluster | undefined {
  const [, inArn, named] = /^arn:[^:]+:eks:([^:]+):\d+:cluster\/(.+)$/.exec(name) ?? []
  const words = (user.exec?.args ?? []).join(' ')
  const cluster = named ?? /(?:^| )(?:--cluster-name|--cluster-id|-i)[ =](\S+)/.exec(words)?.[1]
  const region =
    inArn ??
    /(?:^| )--region[ =](\S+)/.exec(words)?.[1] ??
    /\.([a-z0-9-]+)\.eks\.amazonaws\.com/.exec(server.hostname)?.[1]
  return cluster && region ? { cluster, region } : undefined
}
