import { type PodOptions, runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { runs, startAudits, WIDE_EXCEPTIONS } from '../setup.ts'

export type Row = [string, object[], (string | number)[]]

export const TEAM = { team: 'a' }
const GROUPS: Record<string, string> = {
  CronJob: 'batch/',
  Job: 'batch/',
  ReplicationController: '',
}
const versionOf = (kind: string) => `${GROUPS[kind] ?? 'apps/'}v1`
export const of = (kind: string, name: string): PodOptions => ({
  owner: [versionOf(kind), kind, name],
})

interface Options extends PodOptions {
  spec?: object
  status?: object
  metadata?: object
}

const withoutAutogen = { autogen: { podControllers: { controllers: [] } } }
export const team = (validation = {}) =>
  requireTeam('team', ['pods'], { validation, spec: withoutAutogen })
export const ZERO = { replicas: 0 }

/** What `startAudits` gives, and workloads with its images. */
export async function startTemplates() {
  const audits = await startAudits(WIDE_EXCEPTIONS)
  const { signed, unsigned } = audits

  /** A workload whose template passes both policies, or neither. */
  function workload(kind: string, name: string, is: 'good' | 'bad', options: Options = {}) {
    const [image, labels] = is === 'good' ? [signed.tagged, TEAM] : [unsigned.tagged, {}]
    const template = { metadata: { labels }, spec: { containers: [{ name: 'c0', image }] } }
    const spec = kind === 'CronJob' ? { jobTemplate: { spec: { template } } } : { template }
    return {
      apiVersion: versionOf(kind),
      kind,
      metadata: { ...storedMetadata(name, options), ...options.metadata },
      spec: { ...spec, ...options.spec },
      status: options.status ?? {},
    }
  }

  const goodPod = (options: PodOptions = {}) =>
    runningPod('running', [runs(signed)], { ...options, labels: { ...TEAM, ...options.labels } })
  const child = (name: string, is: 'good' | 'bad', spec = {}, metadata = {}) =>
    workload('ReplicaSet', name, is, { ...of('Deployment', 'web'), spec, metadata })

  /** A ReplicaSet of the custom workload `canary`. */
  function revision(number: string, is: 'good' | 'bad', options: Options = {}, kind = 'Rollout') {
    const annotations = { 'rollout.argoproj.io/revision': number }
    return workload('ReplicaSet', `canary-${is}`, is, {
      owner: ['argoproj.io/v1alpha1', kind, 'canary'],
      spec: ZERO,
      metadata: { annotations },
      ...options,
    })
  }

  const idle = (is: 'good' | 'bad') => [goodPod(), workload('CronJob', 'nightly', is)]

  return { ...audits, workload, goodPod, child, revision, idle }
}
