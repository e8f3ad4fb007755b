import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { getName, objectAt, objectsAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { ScannedObject } from '#shared/tools/scan/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { NAMESPACES, startServices, toPolicyName } from './cluster.ts'
import { drawCases, type Manifest } from './draw-cases.ts'
import { DEFAULT_DENY, readsTime } from './project.ts'

const { supply, folder, env, deploy } = await startServices()

/** What a command says of each object, by its name. `denying` is absent if the command names only one policy. */
type Verdicts = Map<string, { verdict: 'admitted' | 'denied' | 'unknown'; denying?: string[] }>

async function writeList(name: string, items: readonly JsonObject[]): Promise<string> {
  const file = path.join(folder, name)
  await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  return file
}

async function run(...args: string[]) {
  const { out, err } = await countersign([...args, '-o', 'json'], { env })
  expect(out, err).not.toBe('')
  return JSON.parse(out)
}

async function scan(config: string, objects: readonly JsonObject[]): Promise<Verdicts> {
  const file = await writeList('manifests.json', [...NAMESPACES, ...objects])
  const flags = ['--config', config, '--verify-images', '--no-controllers']
  const scanned: ScannedObject[] = (await run('scan', file, ...flags)).objects
  return new Map(
    scanned.map(({ name, verdict, findings }) => [
      name,
      {
        verdict: verdict === 'fail' ? 'denied' : verdict === 'unknown' ? verdict : 'admitted',
        denying: findings.flatMap((each) => (each.verdict === 'fail' ? each.policy : [])),
      },
    ]),
  )
}

async function simulate(config: string, objects: readonly JsonObject[]): Promise<Verdicts> {
  const file = await writeList('manifests.json', objects)
  const namespaces = await writeList('namespaces.json', NAMESPACES)
  const flags = ['--config', config, '--existing', namespaces, '--no-controllers']
  const requests: { title: string; verdict: string }[] = (
    await run('simulate', '-f', file, ...flags)
  ).requests
  return new Map(
    requests.map(({ title, verdict }) => [
      title.replace(/.*\//, ''),
      { verdict: verdict === 'refused' ? 'denied' : verdict === 'admitted' ? verdict : 'unknown' },
    ]),
  )
}

/** The object as the cluster has it once it runs. */
function toStored({ object, images }: Manifest): JsonObject {
  const stored = withMetadata(object, { uid: getName(object) })
  if (object.kind !== 'Pod') return stored
  const containerStatuses = objectsAt(objectAt(object, 'spec'), 'containers').map((each, at) => ({
    ...each,
    imageID: `${images[at]!.reference}@${images[at]!.digest}`,
  }))
  return { ...stored, status: { phase: 'Running', containerStatuses } }
}

async function audit(config: string, manifests: readonly Manifest[]): Promise<Verdicts> {
  const file = await writeList('dump.json', [...NAMESPACES, ...manifests.map(toStored)])
  const { clusters, policies }: AuditReport = await run('audit', '-f', file, '--config', config)
  const denies = (key: string | undefined) =>
    policies.some((each) => each.key === key && each.validationActions.includes('Deny'))
  return new Map(
    clusters[0]!.workloads.map(({ name, findings }) => {
      const list = (...types: string[]) =>
        findings.filter(({ type, policy }) => types.includes(type) && denies(policy))
      const denying = list('fail', 'cannot-restart').map(({ policy }) => toPolicyName(policy!))
      const otherwise = list('unknown').length > 0 ? 'unknown' : 'admitted'
      return [name, { verdict: denying.length > 0 ? 'denied' : otherwise, denying }]
    }),
  )
}

type Admit = Awaited<ReturnType<typeof deploy>>['admit']

/**
 * An audit says whether a stored Deployment can be restarted and get Pods. That may be so although it
 * could not be created, as when its signer's policy matches only Pods.
 */
async function admitRestart(admit: Admit, oldObject: JsonObject) {
  const object = structuredClone(oldObject)
  const template = objectAt(object, 'spec', 'template')
  const annotations = { 'kubectl.kubernetes.io/restartedAt': '2027-01-01T00:00:00Z' }
  Object.assign(template, withMetadata(template, { annotations }))
  const pod = withMetadata(
    { ...template, apiVersion: 'v1', kind: 'Pod' },
    objectAt(object, 'metadata'),
  )
  const results = [await admit(object, { oldObject }), await admit(pod)]
  return {
    isAdmitted: results.every(({ isAdmitted }) => isAdmitted),
    denying: [...new Set(results.flatMap(({ denying }) => denying))],
  }
}

describe('admission, scan, simulate and audit agree', () => {
  test.for(drawCases(supply, 8, 1))('$name', async ({ random, project, manifests }) => {
    const objects = manifests.map(({ object }) => object)
    const pin = random.pick(['pods', 'workloads'] as const)
    const { config, admit } = await deploy(project, { pin, onMissing: 'verify' })
    const commands = {
      scan: await scan(config, objects),
      simulate: await simulate(config, objects),
      audit: await audit(config, manifests),
    }
    for (const { object, verdict } of manifests) {
      const created = await admit(object)
      if (verdict !== undefined)
        expect
          .soft(created.denying.includes(DEFAULT_DENY) ? 'fails' : 'passes', JSON.stringify(object))
          .toBe(verdict)
      const stored = object.kind === 'Pod' ? created : await admitRestart(admit, object)
      for (const [command, verdicts] of Object.entries(commands)) {
        const { isAdmitted, denying } = command === 'audit' ? stored : created
        const about = `${command} of ${JSON.stringify(object)} with pin: ${pin} under ${JSON.stringify(project)}`
        const said = verdicts.get(getName(object))
        // A scan does not know when the object will be applied.
        const mayNotKnow = command === 'scan' && project.policies.some(readsTime)
        if (mayNotKnow && said?.verdict === 'unknown') continue
        expect.soft(said?.verdict, about).toBe(isAdmitted ? 'admitted' : 'denied')
        if (said?.denying === undefined || (mayNotKnow && denying.length > 1)) continue
        expect
          .soft(said.denying.includes(DEFAULT_DENY), `default deny in ${about}`)
          .toBe(denying.includes(DEFAULT_DENY))
      }
    }
  })
})
