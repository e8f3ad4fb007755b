import { KubeClient } from '#shared/cluster/kube-client.ts'
import { getName, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { DryRunOutcome } from '#shared/tools/fleet/inspect/dry-run/send.ts'
import { groupWebhooks } from '#shared/tools/fleet/inspect/dry-run/webhook-groups.ts'
import { describeFiles } from '#shared/tools/fleet/inspect/functions/compare.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { noteGaps } from '#shared/tools/fleet/status/gaps.ts'
import { examineRunningPods } from '#shared/tools/fleet/status/running/examine.ts'
import { world } from './fixtures.ts'
import { NAMESPACES, type Setup, startFunctions, TOKEN } from './setup.ts'

const namespaces = [
  ...NAMESPACES,
  ...['calico-system', 'payments'].map((name) => ({
    name,
    labels: { 'kubernetes.io/metadata.name': name },
  })),
]

export interface Scene extends Setup {
  /** The Pods and their owners. */
  objects: JsonObject[]
  /** What the functions run, if it is not what the files say. */
  deployed?: Setup
  /** The login may not list this resource. */
  forbidden?: string
  /** Changes each applied webhook, as somebody would by hand. */
  edit?: JsonObject
  /** The webhook configurations of others. */
  others?: JsonObject[]
}

/** Runs the steps of status that look at the running Pods, against real functions. */
export async function examineScene(scene: Scene) {
  const files = await startFunctions(world, scene)
  const deployed = scene.deployed ? await startFunctions(world, scene.deployed) : files
  const { signal } = new AbortController()
  const client = new KubeClient(async (path, { method, body }) => {
    if (method === 'POST') {
      const pod = JSON.parse(String(body))
      const lines = (await deployed.send(pod)).warnings.split('\n')
      const warning = lines.map((each) => `299 - ${JSON.stringify(each)}`).join(', ')
      return Response.json(pod, { headers: { warning } })
    }
    const { pathname, searchParams } = new URL(path, 'https://cluster.test')
    const resource = pathname.split('/').at(-1)
    if (resource === scene.forbidden)
      return Response.json({ kind: 'Status', message: 'forbidden' }, { status: 403 })
    const name = searchParams.get('fieldSelector')?.replace('metadata.name=', '')
    const items = [
      ...scene.objects,
      ...namespaces.map((metadata) => ({ kind: 'Namespace', metadata })),
    ]
      .filter((each) => `${stringAt(each, 'kind').toLowerCase()}s` === resource)
      .filter((each) => name === undefined || getName(each) === name)
    return Response.json({ metadata: {}, items })
  }, signal)
  const { wanted } = await generateObjects(files.subject, TOKEN, undefined)
  const applied = wanted.map((each) => ({
    ...each,
    webhooks: (each.webhooks as JsonObject[]).map((webhook) => ({ ...webhook, ...scene.edit })),
  }))
  const { policySet, mode } = describeFiles(deployed.subject)
  const report = { version: '1.0.0', build: 'a', source: 'build', policySet, mode }
  const outcomes = groupWebhooks(wanted, files.subject.hash).map(
    (group): DryRunOutcome => ({
      group,
      result: 'answered',
      namespace: 'default',
      text: '',
      reports: [{ ...report, phase: group.phase }],
    }),
  )
  const commands = { sync: 'sync', update: 'run `sync`', doctor: 'doctor', kubectl: 'kubectl' }
  const reader = { ...files.subject, client, commands, now: world.clock.now, signal }
  const stored = [...applied, ...(scene.others ?? [])]
  const found = await examineRunningPods(reader, { namespaces, stored, applied, wanted, outcomes })
  const problems = [...found.problems, ...noteGaps(reader)]
  return {
    ...found,
    said: problems.map(({ level, type }) => `${level} ${type}`),
    text: problems.map(({ message, fix }) => `${message}: ${fix}`).join('\n'),
  }
}
