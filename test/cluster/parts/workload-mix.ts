import type { Random } from '#test/generator/random.ts'
import type { Namespace } from './namespace.ts'
import { type Spec, type Workload, workload } from './objects.ts'

/** `stale` has Pods of an earlier template, and `refused` lacks its service account. */
type State = 'running' | 'idle' | 'refused' | 'stale'

/** What a Pod needs to pass: a signed image, and the label `team`. */
interface Traits {
  image: string
  hasTeam: boolean
}

interface Member {
  kind: Workload
  state: State
  name: string
}

const STATES: readonly (readonly [Workload, ...State[]])[] = [
  ['Deployment', 'running', 'idle', 'refused', 'stale'],
  ['StatefulSet', 'idle', 'stale'],
  ['DaemonSet', 'idle', 'stale'],
  ['ReplicaSet', 'idle', 'stale'],
  ['ReplicationController', 'refused'],
  ['CronJob', 'idle', 'stale'],
  ['Job', 'idle'],
]

export const MEMBERS: readonly Member[] = STATES.flatMap(([kind, ...states]) =>
  states.map((state) => ({ kind, state, name: `${state}-${kind.toLowerCase()}` })),
)

const SCALED: readonly Workload[] = [
  'Deployment',
  'StatefulSet',
  'ReplicaSet',
  'ReplicationController',
]

/** A patch of the Pod template. */
export function toPatch(kind: string, template: object): string {
  const spec = kind === 'CronJob' ? { jobTemplate: { spec: { template } } } : { template }
  return `--patch=${JSON.stringify({ spec })}`
}

function build({ kind, state, name }: Member, { image, hasTeam }: Traits) {
  const spec: Spec = {
    ...(state === 'idle' && SCALED.includes(kind) && { replicas: 0 }),
    ...((kind === 'Job' || kind === 'CronJob') && { suspend: true }),
    ...((kind === 'StatefulSet' || kind === 'DaemonSet') && {
      updateStrategy: { type: 'OnDelete' },
    }),
  }
  const object = workload(kind, image, { name }, spec)
  const { template } = object.spec.jobTemplate?.spec ?? object.spec
  Object.assign(template!, { metadata: { labels: { app: name, ...(hasTeam && { team: 'a' }) } } })
  if (state === 'refused') template!.spec.serviceAccountName = 'late'
  if (state === 'idle' && kind === 'DaemonSet') template!.spec.nodeSelector = { pool: 'late' }
  return object
}

/**
 * Creates every member with a fault or two. The Pods of a stale one pass. Returns the function that
 * changes the stale templates, for when their Pods run.
 */
export async function createMix(
  ns: Namespace,
  random: Random,
  images: { signed: string; pushUnsigned: (name: string) => Promise<string> },
): Promise<() => Promise<void>> {
  const changes: string[] = []
  for (const member of MEMBERS) {
    const { kind, state, name } = member
    const fault = random.pick(['image', 'label', 'both'])
    const image = fault === 'label' ? images.signed : await images.pushUnsigned(name)
    const hasTeam = fault === 'image'
    const first = state === 'stale' ? { image: images.signed, hasTeam: true } : { image, hasTeam }
    await ns.create(build(member, first))
    if (state !== 'stale') continue
    if (kind === 'CronJob') await ns.kubectl(`create job ${name}-1 --from=cronjob/${name}`)
    if (kind === 'Deployment') changes.push(`rollout pause deployment/${name}`)
    const template = {
      metadata: { labels: { team: hasTeam ? 'a' : null } },
      spec: { containers: [{ name: 'app', image }] },
    }
    changes.push(`patch ${kind} ${name} ${toPatch(kind, template)}`)
  }
  return async () => {
    for (const line of changes) await ns.kubectl(line)
  }
}

/** Makes every member create Pods from its current template. */
export async function wakeMix(ns: Namespace): Promise<void> {
  await ns.kubectl('create serviceaccount late')
  await ns.kubectl('label node node pool=late')
  await ns.kubectl('delete pods --selector=!job-name --force')
  const scaled = MEMBERS.filter(({ kind }) => SCALED.includes(kind))
  await ns.kubectl(
    `scale --replicas=2 ${scaled.map(({ kind, name }) => `${kind}/${name}`).join(' ')}`,
  )
  await ns.kubectl('rollout resume deployment/stale-deployment')
  await ns.kubectl('rollout restart deployments,statefulsets,daemonsets')
  await ns.kubectl('patch job idle-job --patch={"spec":{"suspend":false}}')
  for (const { name } of MEMBERS.filter(({ kind }) => kind === 'CronJob'))
    await ns.kubectl(`create job ${name}-2 --from=cronjob/${name}`)
}
