import { randomUUID } from 'node:crypto'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import type { DevCertificates } from '#cli/emulators/tls.ts'
import { kubeconfig } from '#test/cluster/parts/control-plane.ts'
import { MIRROR, ORIGIN, REGISTRY } from './images.ts'
import type { Sandbox } from './sandbox.ts'

/** The kubelet refuses loopback in `--node-ip`, but takes its address from such a name. */
export const NODE = '127.0.0.1'

/** The kubelet runs the Pods in this folder of the workspace. */
export const STATIC_PODS = 'static-pods'

const SERVER = 'https://127.0.0.1:6443'
const ETCD = 'http://127.0.0.1:2379'
const ETCD_PEERS = 'http://127.0.0.1:2380'
const CONTROLLERS = ['deployment', 'replicaset', 'root-ca-certificate-publisher', 'serviceaccount']

/** Starts what Pods need to be created and scheduled, and writes the logins of an admin and a node. */
export async function startControlPlane(sandbox: Sandbox, tls: DevCertificates): Promise<void> {
  const { workspace, serve } = sandbox
  const [admin, node] = [randomUUID(), randomUUID()]
  // The webhooks know a mirror Pod by the group of the user who creates it.
  const users = [`${admin},admin,1,system:masters`, `${node},system:node:${NODE},2,system:nodes`]
  workspace.write('.kube/config', kubeconfig(SERVER, tls.ca, admin))
  workspace.write('kubelet/kubeconfig', kubeconfig(SERVER, tls.ca, node))
  const [cert, key] = [workspace.write('tls.crt', tls.cert), workspace.write('tls.key', tls.key)]
  await serve(
    [
      'etcd',
      '--data-dir=/var/lib/etcd',
      '--unsafe-no-fsync',
      `--listen-client-urls=${ETCD}`,
      `--advertise-client-urls=${ETCD}`,
      `--listen-peer-urls=${ETCD_PEERS}`,
    ],
    `busybox wget -Y off -qO- ${ETCD}/health`,
  )
  await serve(
    [
      'kube-apiserver',
      `--etcd-servers=${ETCD}`,
      ...['bind', 'advertise'].map((name) => `--${name}-address=127.0.0.1`),
      '--endpoint-reconciler-type=none',
      '--service-cluster-ip-range=10.96.0.0/24',
      ...['tls-cert', 'service-account-key'].map((name) => `--${name}-file=${cert}`),
      ...['tls-private', 'service-account-signing'].map((name) => `--${name}-key-file=${key}`),
      `--service-account-issuer=${SERVER}`,
      `--token-auth-file=${workspace.write('users.csv', users.join('\n'))}`,
      '--authorization-mode=Node,RBAC',
      '--enable-admission-plugins=NodeRestriction',
      // The controller that takes the taint off a new node does not run.
      '--disable-admission-plugins=TaintNodesByCondition',
    ],
    'kubectl get --raw=/readyz',
  )
  const asAdmin = ['--kubeconfig=.kube/config', '--leader-elect=false', '--secure-port=0']
  const controllers = `--controllers=${CONTROLLERS.map((name) => `${name}-controller`)}`
  const probe = 'kubectl get serviceaccount/default configmap/kube-root-ca.crt'
  await Promise.all([
    serve(['kube-controller-manager', ...asAdmin, controllers], probe),
    serve(['kube-scheduler', ...asAdmin], probe),
  ])
}

/** Starts containerd and a kubelet. Without a network plugin, they run only Pods with `hostNetwork`. */
export async function startNode(sandbox: Sandbox, pauseImage: string): Promise<void> {
  const { workspace, serve } = sandbox
  const inside = (name: string) => path.join(workspace.folder, name)
  workspace.write(`hosts/${REGISTRY}/hosts.toml`, `server = "http://${REGISTRY}"`)
  workspace.write(
    `hosts/${ORIGIN}/hosts.toml`,
    `[host."http://${MIRROR.replace('/', '/v2/')}"]
capabilities = ["pull", "resolve"]
override_path = true`,
  )
  // The node is not ready until some network is configured.
  workspace.write('cni/unused.conflist', {
    cniVersion: '0.4.0',
    name: 'unused',
    plugins: [{ type: 'loopback' }],
  })
  const containerd = workspace.write(
    'containerd/config.toml',
    `version = 2
root = "${inside('containerd/root')}"
# This plugin would create /opt/containerd on the machine.
disabled_plugins = ["io.containerd.internal.v1.opt"]

[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "${pauseImage}"
disable_apparmor = true
restrict_oom_score_adj = true
registry.config_path = "${inside('hosts')}"
cni.conf_dir = "${inside('cni')}"
cni.bin_dir = "${inside('cni')}"`,
  )
  await serve(['containerd', `--config=${containerd}`], 'ctr --connect-timeout=1s version')

  workspace.write(`${STATIC_PODS}/.keep`, '')
  const kubelet = workspace.write('kubelet/config.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    featureGates: { KubeletInUserNamespace: true },
    address: '127.0.0.1',
    // The API server has no client certificate for `kubectl logs`.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    staticPodPath: inside(STATIC_PODS),
    volumePluginDir: inside('kubelet/volume-plugins'),
    resolvConf: '',
    // The kubelet manages nothing of the machine, and evicts no Pod when the machine is full.
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    makeIPTablesUtilChains: false,
    failSwapOn: false,
    localStorageCapacityIsolation: false,
    evictionHard: { 'memory.available': '0%' },
    imageGCHighThresholdPercent: 100,
    oomScoreAdj: Number(readFileSync('/proc/self/oom_score_adj', 'utf8')),
    // By default, a pull fails after ten in quick succession.
    registryPullQPS: 0,
  })
  await serve(
    [
      'kubelet',
      `--config=${kubelet}`,
      '--kubeconfig=kubelet/kubeconfig',
      `--root-dir=${inside('kubelet/root')}`,
      `--hostname-override=${NODE}`,
    ],
    `kubectl wait node/${NODE} --for=condition=Ready --timeout=5s`,
  )
}
