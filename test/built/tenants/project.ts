import { generateKeyPairSync } from 'node:crypto'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest } from '#cli/emulators/publish/sign.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { JsonObject } from '#shared/json.ts'
import { sbomOf } from '#test/clients/parts/sbom.ts'
import type { Workspace } from '#test/cluster/parts/workspace.ts'
import { SBOM_TYPE, startFaultyRegistry } from '#test/fakes/faulty-registry.ts'
import { hashOf, pod, review } from '#test/fakes/review.ts'
import { call, recordsOf } from '#test/fakes/served.ts'

/** `edge` uses both registries, and `lab` only the healthy one. */
export type Cluster = 'edge' | 'lab'

const TOKENS = { edge: 'e'.repeat(32), lab: 'l'.repeat(32) }

/** The heap is the one that Node takes in the chart's container of 1 GiB. */
export const ENV = {
  SEAL: Buffer.alloc(32, 7).toString('base64'),
  NODE_OPTIONS: '--max-old-space-size=512',
}

const POLICY = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'ImageValidatingPolicy',
  metadata: { name: 'sbom' },
  spec: {
    matchConstraints: {
      resourceRules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
      ],
    },
    matchImageReferences: [{ glob: '*' }],
    attestations: [{ name: 'sbom', intoto: { type: SBOM_TYPE } }],
    validations: [
      {
        expression: `images.containers.all(i,
          verifyAttestationSignatures(i, attestations.sbom, [attestors.team]) > 0 &&
          extractPayload(i, attestations.sbom).predicate.packages.size() > 0)`,
      },
    ],
  },
}

/** Writes a project of two clusters whose policy reads every image's SBOM, and starts its registries. */
export async function startProject(workspace: Workspace) {
  const [healthy, faulty] = [await startRegistry(), await startFaultyRegistry()]
  workspace.onClose(healthy.close)
  workspace.onClose(faulty.close)
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const cosign = {
    key: { data: publicKey.export({ type: 'spki', format: 'pem' }) },
    ctlog: { insecureIgnoreTlog: true, insecureIgnoreSCT: true },
  }
  const spec = { ...POLICY.spec, attestors: [{ name: 'team', cosign }] }
  workspace.write('policies/sbom.json', { ...POLICY, spec })
  const hosts = [healthy.host, faulty.host]
  workspace.write('countersign.yaml', {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: '1', env: 'SEAL' }] } },
    registries: { allow: hosts, plainHttp: hosts },
    clusters: Object.entries(TOKENS).map(([name, token]) => ({
      name,
      tokens: [hashOf(token)],
      timeouts: { mutateSeconds: 30, validateSeconds: 30 },
    })),
  })

  let images = 0
  /** A new image on the healthy registry, so that no cache knows it. Without a size it is unsigned. */
  async function push(sbomBytes?: number): Promise<string> {
    const target = { url: healthy.url, repository: `shop/${++images}` }
    const descriptor = await pushImage(target, { text: target.repository })
    if (sbomBytes !== undefined) {
      const predicate = JSON.parse(sbomOf(sbomBytes))
      const attested = { predicateType: SBOM_TYPE, predicate, layout: 'dsse' } as const
      await attest(target, { descriptor, reference: '' }, localSigner(privateKey), attested)
      // The record has a copy of every upload.
      healthy.requests.length = 0
    }
    return `${healthy.host}/${target.repository}@${descriptor.digest}`
  }
  return { faulty, push }
}

export interface Functions {
  /** Plain HTTP. */
  urls: Readonly<Record<Phase, string>>
  isAlive(): boolean
  /** The lines of the log with this event. */
  logged(event: string): Record<string, unknown>[]
  close(): Promise<unknown>
}

export async function startServe(workspace: Workspace, cli: string): Promise<Functions> {
  const args = [cli, 'serve', '--behind-proxy', '--listen=127.0.0.1', '--port=0']
  const { child, ended } = workspace.start(process.execPath, args, { env: ENV })
  let log = ''
  const logged = (event: string) => recordsOf(log).filter((each) => each.event === event)
  const url = await new Promise<string>((resolve, reject) => {
    const findPort = () => {
      const port = logged('listening')[0]?.port
      if (port === undefined) return
      child.stdout?.off('data', findPort)
      resolve(`http://127.0.0.1:${port}`)
    }
    child.stdout?.on('data', (text) => (log += text)).on('data', findPort)
    void ended.then(({ stderr }) => reject(new Error(`serve did not start: ${stderr}`)))
  })
  return {
    urls: { mutate: url, validate: url },
    isAlive: () => child.exitCode === null && child.signalCode === null,
    logged,
    close() {
      child.kill('SIGKILL')
      return ended
    },
  }
}

export interface Creation {
  /** True once mutate has answered. */
  isMutated: boolean
  /** `admitted`, or else `denied: ` or `no answer: ` and why. */
  verdict: Promise<string>
}

/** Takes a Pod through both phases. `padding` is the length of an annotation. */
export function create(
  { urls }: Functions,
  cluster: Cluster,
  image: string,
  { seconds = 30, padding = 0 } = {},
): Creation {
  const send = async (phase: Phase, object: JsonObject) => {
    const url = `${urls[phase]}/v1/${cluster}/${TOKENS[cluster]}/ivpol/${phase}?timeout=${seconds}s`
    return JSON.parse((await call(url, {}, review({ object }))).text).response
  }
  const admit = async () => {
    const annotations = { note: 'x'.repeat(padding) }
    const object = { ...pod(image), metadata: { name: 'web', namespace: 'shop', annotations } }
    const { patch = btoa('[]') } = await send('mutate', object)
    creation.isMutated = true
    const { allowed, status } = await send('validate', applyPatch(object, JSON.parse(atob(patch))))
    return allowed ? 'admitted' : `denied: ${status.message}`
  }
  const creation = { isMutated: false, verdict: admit().catch((error) => `no answer: ${error}`) }
  return creation
}
