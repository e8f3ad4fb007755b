import { expect, vi } from 'vitest'
import type { KubeObject } from '../objects.ts'
import type { Story } from './story.ts'
import { isLongRunning, locateKind } from './workloads.ts'

/** Waits until all that was asked for has started, and every workload has rolled out. Throws with all that may explain why not. */
export async function waitForRest(
  story: Story,
  controllerErrors: ReadonlyMap<string, string>,
): Promise<void> {
  try {
    await vi.waitFor(async () => expect(await listUnsettled(story)).toEqual([]), {
      timeout: 60_000,
      interval: 200,
    })
  } catch (cause) {
    const events = await story.stage.plane.kubectl('get events -A --field-selector=type=Warning')
    const lines = [
      ...(await listUnsettled(story)),
      ...[...controllerErrors].map((entry) => entry.join(': ')),
      events.stdout,
    ]
    throw new Error(`the cluster does not come to rest:\n${lines.join('\n')}`, { cause })
  }
}

const count = (names: readonly string[], name: string) =>
  names.filter((each) => each === name).length

async function listUnsettled({ stage, workloads, starts, asked }: Story): Promise<string[]> {
  const started = starts.map(({ app }) => app)
  const waiting = [...new Set(asked)].filter((name) => count(started, name) < count(asked, name))
  if (waiting.length > 0) return waiting.map((name) => `${name} has not started`)

  const list = async (kind: string): Promise<KubeObject[]> =>
    JSON.parse(await stage.plane.api('GET', locateKind(kind))).items
  const sets = await Promise.all(['Deployment', 'StatefulSet', 'DaemonSet'].map(list))
  const pods = (await list('Pod')).filter(({ status }) => status?.phase !== 'Succeeded')
  const apps = pods.map(({ metadata }) => metadata.labels?.app ?? '')
  return [
    ...sets
      .flat()
      .filter((each) => !isRolledOut(each))
      .map(({ metadata }) => `${metadata.name} has not rolled out`),
    ...pods
      .filter(({ status }) => status?.phase !== 'Running')
      .map(({ metadata }) => `the Pod ${metadata.name} does not run`),
    ...workloads
      .filter((each) => isLongRunning(each) && count(apps, each.name) !== each.replicas)
      .map(({ name }) => `${name} has ${count(apps, name)} Pods`),
  ]
}

function isRolledOut({ metadata, spec, status = {} }: KubeObject): boolean {
  const wanted = spec.replicas ?? status.desiredNumberScheduled
  const updated = status.updatedReplicas ?? status.updatedNumberScheduled ?? 0
  const ready = status.readyReplicas ?? status.numberReady ?? 0
  return status.observedGeneration === metadata.generation && updated === wanted && ready === wanted
}
