import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { getKind, RESOURCES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambdaAccount } from '#test/fakes/lambda/account.ts'
import { buildInProcess } from '#test/fakes/lambda/build.ts'
import { hashOf } from '#test/fakes/review.ts'
import { createWorld, type PushedImage, type World } from '#test/fakes/world.ts'
import { getToken, startFleetApi, writeKubectl } from './fleet.ts'
import { CLI } from './peers/programs.ts'

/** With this many Pods, each cluster runs every digest. */
const FLEET = { clusters: 30, pods: 2500, digests: 500, repositories: 100 }

/** What a hosted registry and Lambda's API add to each request from another network. */
const DELAY_MS = 50

/**
 * The check may take this many times as long as an audit. Without a login to the registry it has to
 * ask the functions about every distinct Pod, which takes 3.2 times as long, plus a tenth for noise.
 */
const MAX_RATIO = { withLogin: 2, withoutLogin: 3.5 }

const DEPLOY = ['deploy', '--target', 'terraform', '--', '-auto-approve']

const LOGIN = { REGISTRY_USER: 'robot', REGISTRY_PASSWORD: 'password' }

/** When a step of a deployment has begun, and how many calls Lambda had got until then. */
interface Mark {
  at: number
  calls: number
}

/** Measures the check of a changed policy beside an audit of the same fleet. False if the target is missed. */
export async function printDeploy(): Promise<boolean> {
  const [world, workspace] = [await createWorld(), new Workspace()]
  workspace.onClose(world.close)
  try {
    const { time, changePolicy } = await startFleet(world, workspace)
    console.log(
      `\nThe check of deploy on ${FLEET.clusters} clusters with ${FLEET.digests} digests, with ${DELAY_MS} ms of delay in each request to the registry and to Lambda`,
    )
    const audit = await time(['audit'], LOGIN)
    console.log(`  ${'audit'.padEnd(46)} ${audit.figures}`)
    let isMet = true
    for (const [name, login, maxRatio] of [
      ['deploy, and this machine can read the registry', LOGIN, MAX_RATIO.withLogin],
      ['deploy, and only the functions can', {}, MAX_RATIO.withoutLogin],
    ] as const) {
      await changePolicy()
      const { seconds, figures, steps } = await time(DEPLOY, login)
      const ratio = seconds / audit.seconds
      const verdict = `×${ratio.toFixed(2)}, at most ${maxRatio}, ${ratio <= maxRatio ? 'met' : 'missed'}`
      console.log(`  ${name.padEnd(46)} ${figures}: ${verdict}`)
      for (const step of steps) console.log(`    ${step}`)
      isMet &&= ratio <= maxRatio
    }
    return isMet
  } finally {
    await workspace.close()
  }
}

async function startFleet(world: World, workspace: Workspace) {
  const { REGISTRY_USER: username, REGISTRY_PASSWORD: password } = LOGIN
  const registry = await startRegistry({
    auth: { kind: 'bearer', username, password },
    delayMs: DELAY_MS,
  })
  workspace.onClose(registry.close)
  const images = await pushReleases(world, registry)
  const names = Array.from({ length: FLEET.clusters }, (_, at) => `prod-${at}`)
  const config = writeConfig(workspace, registry.host, names)
  const policy = renderPolicy({ publicKey: world.keys.release, action: 'Deny' })
  const writePolicy = (text: string) => workspace.write('policies/signed.yaml', text)
  writePolicy(policy)

  const api = await startFleetApi(FLEET.pods, images, await listWebhooks(config))
  workspace.onClose(api.close)
  writeKubectl(workspace, api.url, names)
  // The tools of this account take no time, so that a deployment consists of its check.
  const variables = { SEAL: btoa('s'.repeat(32)), ...LOGIN }
  const account = await startLambdaAccount(() => buildInProcess(config, variables))
  workspace.onClose(account.close)
  account.install(path.join(workspace.folder, 'bin'))
  const steps = new Map<string, Mark>()
  const begin = (name: string) => {
    if (!steps.has(name))
      steps.set(name, { at: performance.now(), calls: account.lambda.calls.length })
  }
  account.beforeTool = ({ command }) => command === 'tofu apply' && begin('asking the new version')
  account.lambda.beforeCall = ({ action }) => {
    if (action === 'UpdateAlias') begin('after the aliases have moved')
    return sleep(DELAY_MS, undefined)
  }
  const PATH = `${path.join(workspace.folder, 'bin')}:/usr/bin:/bin`

  return {
    /** Ends a key rotation: the serving version trusts a second key, which no image needs and the files no longer have. */
    async changePolicy(): Promise<void> {
      writePolicy(trustSecondKey(policy, world.keys.other))
      await account.tools.build(workspace.folder)
      account.tools.apply(workspace.folder)
      writePolicy(policy)
    },

    /** Runs a command that has to end with 0. */
    async time(args: readonly string[], login: object) {
      registry.requests.length = 0
      account.lambda.calls.length = 0
      const env = { PATH, ...account.env, ...login }
      const started = performance.now()
      steps.clear()
      begin('the serving version and the what-if')
      const { code, stdout, stderr } = await workspace.run(process.execPath, [CLI, ...args], {
        env,
      })
      const seconds = (performance.now() - started) / 1000
      if (code !== 0) throw new Error(`${args[0]} ended with ${code}: ${stderr}${stdout}`)
      const figures = `${seconds.toFixed(1)} s, ${registry.requests.length} registry requests, ${account.lambda.calls.length} calls to Lambda`
      begin('end')
      return { seconds, figures, steps: describeSteps([...steps]) }
    },
  }
}

/** Each step lasts until the next mark. */
function describeSteps(marks: readonly [string, Mark][]): string[] {
  return marks.slice(0, -1).map(([name, from], index) => {
    const [, to] = marks[index + 1]!
    return `${name.padEnd(44)} ${((to.at - from.at) / 1000).toFixed(1)} s, ${to.calls - from.calls} calls to Lambda`
  })
}

/** Pushes signed images to the world's registry, which is quick and needs no login, and lets `registry` serve them. */
async function pushReleases(world: World, registry: LocalRegistry): Promise<PushedImage[]> {
  const images: PushedImage[] = []
  for (let at = 0; at < FLEET.digests; at++) {
    const repository = `shop/app-${at % FLEET.repositories}`
    const target = { url: world.registry.url, repository }
    const descriptor = await pushImage(target, { text: `${at}`, tag: `${at}` })
    const reference = `${registry.host}/${repository}`
    await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
    const [tagged, { digest }] = [`${reference}:${at}`, descriptor]
    images.push({ tagged, digest, pinned: `${tagged}@${digest}`, target, reference, descriptor })
  }
  for (const [name, stored] of world.registry.repositories) registry.repositories.set(name, stored)
  return images
}

/** Writes a config with the settings of `init`. */
function writeConfig(workspace: Workspace, host: string, names: readonly string[]): string {
  const credentials = [{ host, usernameEnv: 'REGISTRY_USER', passwordEnv: 'REGISTRY_PASSWORD' }]
  return workspace.write('countersign.yaml', {
    policies: 'policies',
    pin: 'pods',
    endpoint: 'https://admission.shop.dev',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    registries: { plainHttp: [host], credentials },
    clusters: names.map((name) => ({ name, tokens: [hashOf(getToken(name))] })),
  })
}

/** By `CLUSTER/RESOURCE`: the objects that a sync of the project leaves there. */
async function listWebhooks(config: string): Promise<Map<string, object[]>> {
  const { deployment } = await readDeployment(config)
  const stored = new Map<string, object[]>()
  for (const cluster of deployment.config.clusters) {
    const subject = { deployment, cluster, hash: nodeHash }
    const { wanted } = await generateObjects(subject, getToken(cluster.name), undefined)
    for (const each of wanted) {
      const key = `${cluster.name}/${RESOURCES[getKind(each)]}`
      stored.set(key, [...(stored.get(key) ?? []), each])
    }
  }
  return stored
}

export function trustSecondKey(policy: string, publicKey: string): string {
  const cosign = { key: { data: publicKey }, ctlog: { insecureIgnoreTlog: true } }
  return policy
    .replace('  attestors:\n', `$&    - ${JSON.stringify({ name: 'older', cosign })}\n`)
    .replace('[attestors.project]', '[attestors.project, attestors.older]')
}
