// `sync`, `audit`, `bundle` and the check of `deploy`, with the ports that the command line gives them.
import { mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createPayload, signBundle } from '#cli/commands/bundle/write.ts'
import { checkFiles, readBaseline } from '#cli/commands/deploy/check/baseline.ts'
import { selectStopping } from '#cli/commands/deploy/check/faults.ts'
import { checkNewVersion } from '#cli/commands/deploy/check/new-version.ts'
import type { Job } from '#cli/commands/deploy/job.ts'
import type { Rollout, Version } from '#cli/commands/deploy/rollout.ts'
import { Tools } from '#cli/commands/deploy/tools.ts'
import type { DeploymentFiles } from '#cli/common/deployment.ts'
import { packageVersion } from '#cli/common/package.ts'
import { BUILD } from '#functions/adapters/build.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import { auditClusters, openAudit } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { once } from '#shared/lazy.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { checkWebhooks } from '#shared/tools/fleet/inspect/cluster/other-cluster.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import { refreshCluster, syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions, SyncResult } from '#shared/tools/fleet/sync/types.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { recorder } from '#test/cli/harness.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { type ApiServer, toResource } from './api-server.ts'
import { BUNDLE_KEY } from './images.ts'
import { type App, ENV, type Network, type Phase } from './network.ts'
import type { Project } from './project.ts'

const { signal } = new AbortController()

/** One version of the functions. */
export interface Built {
  deployment: Deployment
  apps: Record<Phase, App>
}

export class Commands {
  readonly #api: ApiServer
  readonly #project: Project
  readonly #client: KubeClient
  network!: Network

  constructor(api: ApiServer, project: Project) {
    this.#api = api
    this.#project = project
    this.#client = new KubeClient(api.transport, signal)
  }

  /** Creates the list and the map that the config has, as `clusters add` does, unless they are there. */
  async addList({ config: { clusters } }: Deployment): Promise<void> {
    const { replacements, ...cluster } = clusters[0]!
    const parts = [
      replacements && createList(cluster.name),
      replacements?.tags && createMap(cluster),
    ]
    for (const object of parts.flatMap((each) => Object.values(each || {}))) {
      const collection = `/apis/${object.apiVersion}/${toResource(object.kind)}`
      const { code } = await this.#api.send('GET', `${collection}/${object.metadata.name}`)
      if (code === 404) await this.#api.send('POST', collection, JSON.parse(JSON.stringify(object)))
    }
  }

  sync(deployment: Deployment, job: 'sync' | 'refresh'): Promise<SyncResult> {
    const { platform, fetch } = this.network
    const cluster = deployment.config.clusters[0]!
    const code = { version: packageVersion(), build: BUILD }
    const target = { cluster, connect: async () => this.#client }
    const { ca } = this.#api.addresses
    const options: SyncOptions = {
      ...{
        hash: nodeHash,
        signal,
        fetch,
        token: TOKEN,
        settleMs: 0,
        code,
        caBundle: ca && btoa(ca),
      },
      trustingFetch: async () => fetch,
      refresher: {
        ...code,
        now: Date.now,
        isOptional: job === 'sync',
        verify: (...call) =>
          openAudit(deployment, target, { platform, signal }).verifyEntries(...call),
      },
    }
    return (job === 'sync' ? syncCluster : refreshCluster)(
      deployment,
      cluster,
      this.#client,
      options,
    )
  }

  async publish({ deployment, leftOut }: DeploymentFiles, sequence: number): Promise<void> {
    const payload = createPayload(deployment, { sequence, issuedAt: Date.now() }, leftOut)
    const signer = {
      keyId: '',
      sign: async (message: Uint8Array) => BUNDLE_KEY.signer.sign(message),
    }
    this.network.bundle = { text: await signBundle(payload, signer), sequence }
  }

  /** With `proposed`, it is a what-if, which is in place if both are the same. */
  async audit(deployment: Deployment, proposed?: Deployment): Promise<AuditReport> {
    const cluster = deployment.config.clusters[0]!
    const subject = { deployment, cluster, hash: nodeHash }
    const webhooks = await checkWebhooks(this.#client, subject, 'context')
    const target = { cluster, connect: async () => this.#client, getWebhooks: () => webhooks }
    return auditClusters(deployment, [target], {
      platform: this.network.platform,
      signal,
      proposed: proposed?.policies,
      isUndeployed: proposed === deployment,
      forecastOutage: proposed ? undefined : (_, ...rest) => forecastOutage(subject, ...rest),
    })
  }

  /** True if `deploy` would give the new version the traffic. The project's folder has to hold its files. */
  async checkDeployment(serving: Built, next: Built): Promise<boolean> {
    const { folder, configFile } = this.#project
    const { io } = recorder({ env: { ...ENV, HOME: folder, PATH: await this.#installKubectl() } })
    const { config } = next.deployment
    const [tools, written] = [new Tools(io, folder), { retired: {}, clustersWithoutPin: [] }]
    const job: Job = { io, tools, configFile, folder, config, written, args: [] }
    const rollout = { findServing: async () => this.#toVersion('serving', serving) } as Rollout
    overrideFetch(this.network.fetch)
    try {
      const baseline = await readBaseline(job, rollout)
      if (selectStopping(await checkFiles(job, baseline), job).length > 0) return false
      const version = { ...this.#toVersion('new', next), promote: async () => undefined }
      return selectStopping(await checkNewVersion(job, version, baseline), job).length === 0
    } finally {
      overrideFetch(undefined)
    }
  }

  readonly #installKubectl = once(async () => {
    const folder = path.join(this.#project.folder, 'bin')
    const view = JSON.stringify(await this.#api.viewKubeconfig())
    mkdirSync(folder)
    writeFileSync(path.join(folder, 'kubectl'), `#!/bin/sh\necho '${view}'\n`, { mode: 0o700 })
    return folder
  })

  #toVersion(name: string, { deployment, apps }: Built): Version {
    return {
      name,
      describe: async () => [await describeVersion(deployment, this.network.platform)],
      async send({ name: cluster }, pod) {
        const replies = await Promise.all(
          Object.values(apps).map((app) => checkDirectly(app, { cluster, pod })),
        )
        return {
          allowed: replies.every(({ allowed }) => allowed),
          message: replies.find(({ message }) => message)?.message ?? '',
          warnings: replies.map(({ warnings }) => warnings).join('\n'),
        }
      },
    }
  }
}
