import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, vi } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { countersign } from '#test/cli/harness.ts'
import type { KubeObject } from '../objects.ts'
import { CLI } from '../programs.ts'
import type { Setup } from '../project.ts'
import { RBAC, waitForRbac } from '../rbac.ts'
import type { Image } from '../registry.ts'
import { stage } from '../suite.ts'
import { type Running, succeeded } from '../workspace.ts'
import { container, INJECT, NAMESPACE } from './objects.ts'

export { RBAC }
export const ROLE = `${RBAC}/clusterroles/countersign-verified`

/** The namespace that the libraries leave out. */
export const BULK = 'bulk'

const TRY_WILDCARD = 'create clusterrole all --verb=* --resource=pods --dry-run=server'

/** A bound for what hangs. */
export const WAIT = { timeout: 60_000, interval: 100 }

export const ON = { replacements: { validHours: 24 } }
export const DOWN = { mutate: 'down', validate: 'down' } as const

export interface Rule {
  apiGroups: string[]
  resources: string[]
  verbs: string[]
  resourceNames?: string[]
}

type Shop = Awaited<ReturnType<typeof createShop>>

/** The cluster of the tests that run, once `openShop` has made it. */
export let shop: Shop

export async function openShop(): Promise<void> {
  shop = await createShop()
}

/** A namespace under all built-in libraries, an injector, a key in KMS, and `init`'s policy for that key. */
async function createShop() {
  const { plane, project, workspace, registry, functions, kms, neighbours } = stage
  const read = (name: string) => readFileSync(path.join(workspace.folder, name), 'utf8')
  const kubectl = async (line: string, input?: string | object) =>
    succeeded(await plane.kubectl(line, input)).stdout
  const key = await kms.createKey({
    alias: 'alias/shop',
    spec: 'ECC_NIST_P256',
    usage: 'SIGN_VERIFY',
  })
  if (key.material.kind !== 'pair') throw new Error('the key cannot sign')
  const byKey: Signer = localSigner(key.material.privateKey)
  const kmsKey = stage.kmsKey('release').replace(/release$/, 'shop')
  const starter = parse(renderPolicy({ kmsKey, images: [`${registry.host}/*`], action: 'Deny' }))
  const url = `http://${registry.host}`
  const signatures = new Map<string, string>()

  await kubectl('config rename-context test prod-eu')
  const ns = await stage.namespace(NAMESPACE)
  for (const name of ['baseline', 'restricted', 'good-practices']) {
    // Otherwise GP-12 would refuse the binding that a test tries.
    const admins = '--param=clusterAdmins=ServiceAccount:countersign-system/verified-images'
    const flags = ['--action=Deny', `--exclude-namespace=${BULK}`]
    const { out } = await countersign([
      'library',
      name,
      ...flags,
      ...(name === 'good-practices' ? [admins] : []),
    ])
    await kubectl('apply -f -', out)
  }
  await vi.waitUntil(
    async () => (await plane.kubectl(TRY_WILDCARD)).stderr.includes('countersign-rbac-wildcards'),
    WAIT,
  )
  await neighbours.mutatePods(NAMESPACE, ({ metadata, spec }) => {
    const image = metadata.annotations?.[INJECT]
    return image === undefined || spec.containers?.some(({ name }) => name === 'sidecar')
      ? []
      : [{ op: 'add', path: '/spec/containers/-', value: container('sidecar', image) }]
  })

  /** Creates a Pod as a dry run. Gives `admitted`, or the API server's message. */
  async function tryPod(pod: KubeObject, { namespace = NAMESPACE, isApplied = false } = {}) {
    const pods = `/api/v1/namespaces/${namespace}/pods`
    const { code, text } = await (isApplied
      ? plane.send(
          'PATCH',
          `${pods}/${pod.metadata.name}?dryRun=All&fieldManager=test`,
          pod,
          'application/apply-patch+yaml',
        )
      : plane.send('POST', `${pods}?dryRun=All`, pod))
    return code === 201 ? 'admitted' : String(JSON.parse(text).message)
  }

  /** Runs `sync --refresh-only` with the login of `useLeastRights`. */
  function startRefresh(): Running {
    const line = [CLI, 'sync', '--refresh-only', '-o', 'json']
    return workspace.start(process.execPath, line, { env: { KUBECONFIG: 'refresh.kubeconfig' } })
  }

  const awaitRbac = () => waitForRbac(plane.api)

  function write({ cluster, ...setup }: Partial<Setup> = {}): void {
    project.write({
      policies: [starter],
      ...setup,
      cluster: {
        pin: 'workloads',
        // A silent network is waited for to the end.
        timeouts: { mutateSeconds: 15, validateSeconds: 15 },
        webhooks: { caFile: 'ca.pem', companion: true },
        ...cluster,
      },
    })
    workspace.write('tokens/prod-eu.token', read('cluster.token'))
  }

  const readRules = async (): Promise<Rule[]> =>
    JSON.parse(await plane.api('GET', ROLE)).rules ?? []

  return {
    ns,
    readRules,
    key,
    byKey,
    kmsKey,
    starter,
    kubectl,
    tryPod,
    startRefresh,
    awaitRbac,
    write,

    /** A new image. With `isSigned`, it has a signature by `signer`, which by default is the key in KMS. */
    async push(name: string, { isSigned = true, signer = byKey } = {}): Promise<Image> {
      const target = { url, repository: `shop/${name}` }
      const descriptor = await pushImage(target, { text: name, tag: '1' })
      const reference = `${registry.host}/${target.repository}`
      const pinned = `${reference}:1@${descriptor.digest}`
      if (isSigned) {
        const [signature] = await signImage(target, { descriptor, reference }, [signer], 'tag')
        signatures.set(pinned, `${url}/v2/${target.repository}/manifests/${signature?.digest}`)
      }
      return { tag: `${reference}:1`, pinned }
    },

    async deleteSignature({ pinned }: Image): Promise<void> {
      expect((await fetch(signatures.get(pinned)!, { method: 'DELETE' })).status).toBe(202)
    },

    /** Writes the files, deploys them, and syncs as an administrator. */
    async release(setup: Partial<Setup>): Promise<void> {
      write(setup)
      await project.deploy()
      succeeded(await project.run('sync'))
      await Promise.all([neighbours.inForce(), awaitRbac()])
    },

    /** Gives refreshes a login with nothing but the rights of this service account. */
    async useLeastRights(account: string): Promise<void> {
      const token = (await kubectl(`-n countersign-system create token ${account}`)).trim()
      const admin = parse(read('.kube/config'))
      workspace.write('refresh.kubeconfig', {
        ...admin,
        users: [{ name: 'test', user: { token } }],
      })
    },

    /** The exit code of a refresh, and what it says of the list, which is then in force. */
    async refresh() {
      const { code, stdout, stderr } = await project.run(
        'sync --refresh-only -o json --kubeconfig refresh.kubeconfig',
      )
      expect(stdout, stderr).not.toBe('')
      await awaitRbac()
      return { code, ...JSON.parse(stdout).clusters[0].replacements }
    },

    /** The names of all entries, a line each. */
    async readEntries(): Promise<string> {
      return (await readRules()).flatMap((rule) => rule.resourceNames ?? []).join('\n')
    },

    /** What `work` gives while the role has other rules. */
    async withRules<T>(change: (rules: Rule[]) => Rule[], work: () => Promise<T>): Promise<T> {
      const rules = await readRules()
      const put = async (wanted: Rule[]) => {
        await plane.api('PATCH', ROLE, { rules: wanted })
        await awaitRbac()
      }
      await put(change(rules))
      return work().finally(() => put(rules))
    },

    /** The functions without which this Pod is refused. It takes each down in turn. */
    async findNeeded(...request: Parameters<typeof tryPod>): Promise<string[]> {
      const needed: string[] = []
      for (const phase of ['mutate', 'validate']) {
        const answer = await functions.while({ [phase]: 'down' }, () => tryPod(...request))
        if (answer === 'admitted') continue
        expect(answer).toMatch(new RegExp(`failed calling webhook "\\S*${phase}\\.countersign`))
        needed.push(phase)
      }
      return needed
    },
  }
}
