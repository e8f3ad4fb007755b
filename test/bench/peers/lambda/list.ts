import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { createList } from '#shared/tools/fleet/rbac/verified-list.ts'
import {
  PINNED_VERB,
  toEntryName,
  VERIFIED_ACCOUNT,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '#shared/tools/webhook/verified-list/names.ts'
import type { Api } from '#test/cluster/parts/api.ts'
import { succeeded, type Workspace } from '#test/cluster/parts/workspace.ts'
import type { AwsServices } from '../../aws-project/services.ts'
import type { TaggedImage } from '../images.ts'
import { times } from '../load.ts'
import { createNamespace } from '../pods.ts'
import { LISTED } from './changes.ts'

const RBAC = '/apis/rbac.authorization.k8s.io/v1'
const ROLE = `${RBAC}/clusterroles/${VERIFIED_ROLE}`
const IN_FORCE_MS = 20_000

interface Target {
  api: Api
  workspace: Workspace
  aws: AwsServices
  /** The token of the cluster `LISTED`. */
  token: string
  /** The command that syncs. */
  cli: string
}

interface Rule {
  resources: string[]
  resourceNames: string[]
}

/** Stores a ReplicaSet for each image, and has `sync` write the webhooks and the list. */
export async function syncList(
  { api, workspace, aws, token, cli }: Target,
  config: string,
  images: readonly TaggedImage[],
): Promise<void> {
  await createNamespace(api, LISTED)
  for (const [at, { tag }] of images.entries()) {
    const labels = { app: `app-${at}` }
    const template = { metadata: { labels }, spec: { containers: [{ name: 'c0', image: tag }] } }
    await api('POST', `/apis/apps/v1/namespaces/${LISTED}/replicasets`, {
      metadata: { name: labels.app },
      spec: { selector: { matchLabels: labels }, template },
    })
  }
  const { role, binding } = createList(LISTED)
  await api('POST', `${RBAC}/clusterroles`, role)
  await api('POST', `${RBAC}/clusterrolebindings`, binding)
  const sync = [cli, 'sync', `--config=${config}`, `--cluster=${LISTED}`, '--token-file=-']
  const options = { input: token, env: aws.env }
  const { stdout } = succeeded(await workspace.run(process.execPath, sync, options))
  const { rules } = await readRole(api)
  const names = (rules ?? []).flatMap((rule) => rule.resourceNames).join()
  const count = images.filter(({ digest }) => names.includes(digest)).length
  if (count !== images.length)
    throw new Error(`sync listed ${count} of ${images.length} workloads:\n${stdout}`)
}

/**
 * Fills the list up to this many entries with made-up digests. They look like `like`, and come before
 * the real entries, which is the most work for the authorizer. Returns once that knows them.
 */
export async function padList(api: Api, entries: number, like: TaggedImage): Promise<void> {
  const role = await readRole(api)
  const [rule] = role.rules ?? []
  if (rule === undefined) throw new Error('the list is empty')
  const padding = times(entries - rule.resourceNames.length, () => {
    const image = like.tag.replace(like.digest, `sha256:${randomBytes(32).toString('hex')}`)
    return toEntryName(LISTED, { containers: [{ image }] })!
  })
  rule.resourceNames.unshift(...padding)
  await api('PUT', ROLE, role)
  for (const deadline = Date.now() + IN_FORCE_MS; Date.now() < deadline; await sleep(100))
    if (await allowsFirst(api, rule)) return
  throw new Error('the authorizer does not know the entries of the list')
}

async function readRole(api: Api): Promise<{ rules: Rule[] | null }> {
  return JSON.parse(await api('GET', ROLE))
}

async function allowsFirst(api: Api, { resources, resourceNames }: Rule): Promise<boolean> {
  const user = `system:serviceaccount:${VERIFIED_ACCOUNT.namespace}:${VERIFIED_ACCOUNT.name}`
  const resourceAttributes = {
    group: VERIFIED_GROUP,
    resource: resources[0],
    name: resourceNames[0],
    verb: PINNED_VERB,
  }
  const reviews = '/apis/authorization.k8s.io/v1/subjectaccessreviews'
  return JSON.parse(await api('POST', reviews, { spec: { user, resourceAttributes } })).status
    .allowed
}
