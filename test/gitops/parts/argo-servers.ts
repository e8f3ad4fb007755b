import { once } from 'node:events'
import { existsSync, mkdirSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import { readBlocks } from '../../cluster/parts/guide.ts'
import { freePort } from '../../cluster/parts/ports.ts'
import { installCrds, serveTool } from './programs.ts'
import type { World } from './world.ts'

export const ARGO_API = '/apis/argoproj.io/v1alpha1/namespaces/argocd'

/** The folder of the workspace that stands for the Secret at `/tokens` in the plugin's sidecar. */
export const TOKENS = 'argocd/tokens'

async function accepts(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1')
  await once(socket, 'connect')
  socket.destroy()
  return true
}

/** Creates what Argo CD's manifests and its first start would: CRDs, settings and the default project. */
async function installSettings({ stage }: World): Promise<void> {
  const { api } = stage.plane
  const labels = { 'app.kubernetes.io/part-of': 'argocd' }
  await installCrds(stage, 'argocd')
  await api('POST', '/api/v1/namespaces', { metadata: { name: 'argocd' } })
  await api('POST', '/api/v1/namespaces/argocd/configmaps', {
    metadata: { name: 'argocd-cm', labels },
  })
  await api('POST', '/api/v1/namespaces/argocd/secrets', {
    metadata: { name: 'argocd-secret', labels },
    stringData: { 'server.secretkey': 'unused' },
  })
  await api('POST', `${ARGO_API}/appprojects`, {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'AppProject',
    metadata: { name: 'default' },
    spec: {
      sourceRepos: ['*'],
      destinations: [{ server: '*', namespace: '*' }],
      clusterResourceWhitelist: [{ group: '*', kind: '*' }],
    },
  })
}

/**
 * Starts Redis, the repo server, the plugin of the guide and the application controller. Returns a
 * function that gives what `work` gives while the controller is stopped.
 */
export async function startArgoServers(world: World) {
  const { workspace } = world
  const inside = (name: string) => path.join(workspace.folder, name)
  const [redis, repo, repoMetrics, metrics] = [
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
  ]
  const env = {
    TMPDIR: inside('argocd/tmp'),
    ARGOCD_PLUGINSOCKFILEPATH: inside('argocd'),
    ARGOCD_ASK_PASS_SOCK: inside('argocd/tmp/ask-pass.sock'),
    ARGOCD_GPG_ENABLED: 'false',
    // The cluster that Argo CD runs in is then that of the kubeconfig.
    ARGOCD_FAKE_IN_CLUSTER: 'true',
  }
  mkdirSync(env.TMPDIR, { recursive: true })
  const [plugin] = readBlocks('gitops.md', 'Argo CD', 'yaml')
  workspace.write('argocd/plugin.yaml', plugin.replace('/tokens/', `${inside(TOKENS)}/`))

  const servePart = (part: string, flags: string, isReady: () => Promise<boolean>) =>
    serveTool(workspace, {
      command: ['argocd', ...flags.split(' ')],
      env: { ...env, ARGOCD_BINARY_NAME: `argocd-${part}` },
      isReady,
    })
  const serveController = () =>
    servePart(
      'application-controller',
      // With a fixed timeout, self-healing does not wait longer each time.
      `--namespace=argocd --redis=127.0.0.1:${redis} --repo-server=127.0.0.1:${repo} --repo-server-plaintext --metrics-port=${metrics} --self-heal-timeout-seconds=1`,
      () => accepts(metrics),
    )

  await Promise.all([
    installSettings(world),
    serveTool(workspace, {
      command: ['redis-server', '--bind', '127.0.0.1', '--port', `${redis}`, '--save', ''],
      isReady: () => accepts(redis),
    }),
    servePart(
      'repo-server',
      `--redis=127.0.0.1:${redis} --disable-tls --address=127.0.0.1 --port=${repo} --metrics-address=127.0.0.1 --metrics-port=${repoMetrics}`,
      () => accepts(repo),
    ),
    servePart('cmp-server', `--config-dir-path=${inside('argocd')}`, async () =>
      existsSync(inside('argocd/countersign.sock')),
    ),
  ])
  let controller = await serveController()

  return async <T>(work: () => Promise<T>): Promise<T> => {
    controller.child.kill('SIGKILL')
    await controller.ended
    try {
      return await work()
    } finally {
      controller = await serveController()
    }
  }
}
