import path from 'node:path'
import { freePort } from '#test/cluster/parts/ports.ts'
import { type Contender, type Ground, onlyNamespace, serveLogged } from './contender.ts'
import { BARE_NODE, ownProgram, ratifyProgram } from './programs.ts'

export async function startFloor(ground: Ground): Promise<Contender> {
  return { name: 'No-op webhook', role: 'floor', ...(await startWebhook(ground, 'noop', [])) }
}

export async function startCosignWebhook(ground: Ground): Promise<Contender> {
  const webhook = await startWebhook(ground, 'cosign-webhook', [`-key=${ground.images.keyFile}`])
  return { name: 'Go webhook on cosign', role: 'cosign', ...webhook }
}

export async function startBareNode(ground: Ground): Promise<Contender> {
  const flags = [`-key=${ground.images.keyFile}`]
  const webhook = await startWebhook(ground, 'bare-node', flags, [process.execPath, BARE_NODE])
  return { name: `Bare webhook, Node ${process.versions.node}`, role: 'bare', ...webhook }
}

/**
 * Ratify behind our adapter, with the caches, policy, log and TLS of its Helm chart. Unlike the chart,
 * it asks no transparency log, exports no metrics, and reads a config file in place of CRDs.
 * With `tlsEnv`, the variables that lead it to the registry, it reads that over TLS.
 */
export async function startRatify(
  ground: Ground,
  tlsEnv?: Record<string, string>,
): Promise<Contender> {
  const { workspace, tls, images } = ground
  const { name, file } = ratifyProgram()
  const trustPolicy = {
    name: 'default',
    scopes: ['*'],
    keys: [{ file: images.keyFile }],
    tLogVerify: false,
  }
  const useHttp = tlsEnv === undefined
  const store = { name: 'oras', useHttp, cosignEnabled: true, cacheEnabled: true, ttl: 10 }
  const verifier = {
    name: 'cosign',
    artifactTypes: 'application/vnd.dev.cosign.artifact.sig.v1+json',
    trustPolicies: [trustPolicy],
  }
  const policy = { name: 'configPolicy', artifactVerificationPolicies: { default: 'all' } }
  const config = workspace.write('ratify/config.json', {
    store: { version: '1.0.0', plugins: [store] },
    verifier: { version: '1.0.0', plugins: [verifier] },
    policy: { version: '1.0.0', plugin: policy },
    // Milliseconds. On a busy machine, 100 tags at once take longer than its default of 950.
    executor: { mutationRequestTimeout: 9000, verificationRequestTimeout: 9000 },
  })
  workspace.write('ratify/tls/tls.crt', tls.cert)
  const certificates = path.dirname(workspace.write('ratify/tls/tls.key', tls.key))
  const port = await freePort()
  const pid = await serveLogged(workspace, port, [
    ...['env', ...Object.entries(tlsEnv ?? {}).map((pair) => pair.join('='))],
    ...[file, 'serve', `--config=${config}`, `--http=127.0.0.1:${port}`],
    ...[`--cert-dir=${certificates}`, '--cache-enabled', '--cache-size=256', '--cache-ttl=10s'],
  ])
  const adapter = await startWebhook(ground, 'ratify-adapter', [
    `-ratify=https://127.0.0.1:${port}`,
    `-ca=${workspace.write('ratify/ca.pem', tls.ca)}`,
  ])
  return { name, role: 'ratify', ...adapter, pid, adapterPid: adapter.pid }
}

/** One of the programs in `go/`, or a command with their flags, as a mutating and a validating webhook. */
async function startWebhook(
  { workspace, tls }: Ground,
  program: string,
  flags: string[],
  command = [ownProgram(program)],
) {
  const port = await freePort()
  const pid = await serveLogged(workspace, port, [
    ...command,
    `-listen=127.0.0.1:${port}`,
    `-tls-cert=${workspace.write(`${program}/tls.crt`, tls.cert)}`,
    `-tls-key=${workspace.write(`${program}/tls.key`, tls.key)}`,
    ...flags,
  ])
  const configuration = (kind: string, phase: string) => ({
    kind,
    metadata: { name: program },
    webhooks: [
      {
        name: `${phase}.${program}.example.com`,
        clientConfig: { url: `https://127.0.0.1:${port}/${phase}`, caBundle: btoa(tls.ca) },
        rules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
        namespaceSelector: onlyNamespace(program),
        failurePolicy: 'Fail',
        sideEffects: 'None',
        admissionReviewVersions: ['v1'],
      },
    ],
  })
  const configurations = [
    configuration('MutatingWebhookConfiguration', 'mutate'),
    configuration('ValidatingWebhookConfiguration', 'validate'),
  ]
  return { namespace: program, pid, configurations }
}
