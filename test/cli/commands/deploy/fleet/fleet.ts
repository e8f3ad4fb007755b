// A fleet for `countersign deploy --target terraform`. The functions and the registries are real, Lambda
// and its tools are fakes, and each cluster is the model of the API server with the webhooks of a sync.
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { onTestFinished } from 'vitest'
import { IAM_DELAY_MS } from '#cli/commands/deploy/lambda/rollout.ts'
import { loadDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createApp } from '#functions/app.ts'
import { describeVersion } from '#functions/check/describe.ts'
import { checkDirectly } from '#functions/check/direct.ts'
import type { App } from '#functions/middleware/http.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { ALL_PHASES } from '#functions/runtimes/all-phases.ts'
import { createValidateApp } from '#functions/validate.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { countersign } from '#test/cli/harness.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import type { FakeBuild } from '#test/fakes/lambda/service.ts'
import { writePolicies } from '#test/fakes/running.ts'
import { skipPauses } from '#test/fakes/timers.ts'
import { ownedPod, toSpec } from '#test/fakes/workloads.ts'
import { bundleOf, newKey } from '#test/functions/policy-bundle/setup.ts'
import {
  admit,
  type Cluster,
  getImage,
  listImages,
  serveClusters,
  type Workload,
} from './cluster.ts'
import { BUNDLE_URL, type Files, toConfig, toPolicies, toToken } from './files.ts'
import { PASSWORD } from './registries.ts'

interface Build extends FakeBuild {
  deployment: Deployment
  /** An instance that has cached nothing. */
  createApp(): App
}

async function generateWebhooks({ deployment }: Build, name: string, token: string) {
  const cluster = deployment.config.clusters.find((each) => each.name === name)!
  const subject = { deployment, cluster, hash: nodeHash }
  return (await generateObjects(subject, toToken(name, token), undefined)).wanted
}

/** Deploys the first files without a check, and syncs each of their clusters. */
export async function openFleet(first: Files, workloads: Record<string, Workload[]>) {
  // The fake account's permissions apply at once.
  skipPauses(IAM_DELAY_MS)
  const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  const configFile = path.join(folder, 'countersign.yaml')
  const clusters: Record<string, Cluster> = Object.fromEntries(
    Object.entries(workloads).map(([name, own]) => [
      name,
      { workloads: own, webhooks: [], folder: first.rewrite ?? 'shop' },
    ]),
  )
  let built: Build
  const account = await startLambdaAccount(async () => built)
  onTestFinished(account.close)
  const getServing = () => account.lambda.getServing('validate') as Build

  const server = await serveClusters(clusters, () => getServing().createApp())
  const bin = path.join(folder, 'bin')
  await mkdir(bin)
  account.install(bin)
  const views = Object.keys(clusters).map((name) => {
    const view = JSON.stringify({ clusters: [{ cluster: { server: `${server}/${name}` } }] })
    return `*--context=${name}) echo '${view}';;`
  })
  const kubectl = `#!/bin/sh\ncase "$*" in ${views.join(' ')} *) echo 'no such context' >&2; exit 1;; esac\n`
  await writeFile(path.join(bin, 'kubectl'), kubectl, { mode: 0o700 })

  const bundleKey = newKey()
  await writeFile(path.join(folder, 'policies.pub'), bundleKey.pem)

  async function write(files: Files): Promise<Deployment> {
    await writePolicies(path.join(folder, 'policies'), toPolicies(files))
    await writeFile(configFile, JSON.stringify(toConfig(files)))
    return (await loadDeployment(configFile, () => undefined)).deployment
  }

  /** Returns the `fetch` of functions that find a bundle of these files at `BUNDLE_URL`. */
  async function publish(files: Files) {
    const bundle = await bundleOf(
      await write({ ...files, config: { ...files.config, ...files.bundledConfig } }),
      bundleKey,
      { issuedAt: Date.now() },
    )
    return async (url: string, init: RequestInit) =>
      url === BUNDLE_URL
        ? new Response(bundle, { status: files.storeStatus ?? 200 })
        : fetch(url, init)
  }

  async function edit(files: Files): Promise<Build> {
    const source = files.bundled && { fetch: await publish({ ...files, more: files.bundled }) }
    const deployment = await write(files)
    const env = { SEAL: btoa('s'.repeat(32)), ROBOT: 'robot', PASSWORD, ...files.env }
    const platform = {
      env,
      log: () => undefined,
      hash: nodeHash,
      maxBodyBytes: MAX_BODY_BYTES,
      ...source,
    }
    const apps = {
      mutate: createApp(deployment, platform, { mutate: createMutateApp }),
      validate: createApp(deployment, platform, { validate: createValidateApp }),
    }
    const describe = async () => {
      const { description, ...rest } = await describeVersion(deployment, platform)
      return {
        ...rest,
        description: { ...description, version: files.version ?? description.version },
      }
    }
    built = {
      id: `${deployment.hash} ${JSON.stringify(env)} ${files.version}`,
      deployment,
      createApp: () => createApp(deployment, platform, ALL_PHASES),
      invoke: (kind, { countersign: question, cluster, pod }) =>
        question === 'trusted'
          ? describe()
          : checkDirectly(apps[kind], { cluster: `${cluster}`, pod: pod as JsonObject }),
    }
    return built
  }

  /** Gives a cluster the webhooks of the serving version. */
  async function sync(name: string, token = 'first'): Promise<void> {
    clusters[name]!.webhooks = await generateWebhooks(getServing(), name, token)
  }

  /**
   * Creates the Pod of each workload as its controller would, and lists those that are admitted and the
   * clusters whose calls are answered. It shares no code with the check of `deploy`. The clusters in
   * `synced` call through the webhooks that a sync of this build would write.
   */
  async function replay(build = getServing(), synced: Files['clusters'] = {}): Promise<string[]> {
    const app = build.createApp()
    const lists = Object.entries(clusters).map(async ([name, stored]) => {
      const webhooks =
        synced[name] && (await generateWebhooks(build, name, synced[name].tokens?.[0] ?? 'first'))
      const cluster = { ...stored, ...(webhooks && { webhooks }) }
      const results = await Promise.all(
        cluster.workloads.map((each) => {
          const pod = ownedPod(
            `${each.name}-y`,
            toSpec(listImages(each).map((own) => getImage(own))),
            {
              ...{ namespace: each.namespace ?? 'shop', labels: each.labels ?? {} },
              ...(each.kind !== 'Database' && { owner: ['apps/v1', 'ReplicaSet', each.name] }),
            },
          )
          const { uid: _, ...metadata } = pod.metadata as JsonObject
          return admit(cluster, app, { ...pod, metadata })
        }),
      )
      const admitted = cluster.workloads.filter((_, at) => results[at]!.verdict === 'admitted')
      const calls = results.some(({ isRefused }) => isRefused) ? [] : [`${name} calls`]
      return [...calls, ...admitted.map((each) => `${name}/${each.name}`)]
    })
    return (await Promise.all(lists)).flat()
  }

  /** Runs another command in the project. */
  function run(line: string) {
    const env = { PATH: bin, HOME: folder }
    return countersign([...line.split(' '), `--config=${configFile}`], { env })
  }

  /** Only with `hasPassword` can the deploying machine read the locked registry. */
  async function deploy({ isForced = false, hasPassword = false } = {}) {
    const line = ['deploy', `--config=${configFile}`, '--target=terraform', '--', '-auto-approve']
    const login = hasPassword && { ROBOT: 'robot', PASSWORD }
    const env = { PATH: bin, HOME: folder, ...account.env, ...login }
    const before = getServing()
    const { code, out, err } = await countersign(isForced ? [...line, '--force'] : line, { env })
    return { code, hasMoved: getServing() !== before, said: err + out }
  }

  await edit(first)
  await account.tools.build(folder)
  account.tools.apply(folder)
  for (const [name, { tokens = ['first'] }] of Object.entries(first.clusters ?? { east: {} }))
    if (name in clusters) await sync(name, tokens[0])
  return { account, folder, clusters, edit, sync, replay, run, deploy, getServing }
}

export type Fleet = Awaited<ReturnType<typeof openFleet>>
