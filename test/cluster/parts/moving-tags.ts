import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import { workload } from './objects.ts'
import { UNSIGNED } from './policies.ts'
import { ns, stage } from './suite.ts'
import { succeeded } from './workspace.ts'

// What tools do with a workload after its tag has moved.

const release = () => stage.registry.push(ns.name, { key: 'team' })

/** Writes a chart, and returns a way to run Helm on it. Hooks finish while Helm waits for them. */
function useChart(program: string, objects: readonly object[]) {
  const { workspace } = stage
  workspace.write(`${ns.name}/Chart.yaml`, { apiVersion: 'v2', name: 'web', version: '1.0.0' })
  for (const [at, each] of objects.entries())
    workspace.write(`${ns.name}/templates/${at}.yaml`, each)
  return async (line: string) => {
    const running = workspace.run(program, `--namespace=${ns.name} ${line}`.split(' '))
    const finished = { phase: 'Succeeded' }
    while (objects.length > 1 && (await Promise.race([running, sleep(100)])) === undefined) {
      for (const { metadata } of await ns.list('Pod')) {
        if (!metadata.name?.startsWith('migrate')) continue
        await stage.plane.send('PATCH', `${ns.pathOf('Pod')}/${metadata.name}/status`, {
          status: finished,
        })
      }
    }
    return succeeded(await running)
  }
}

export async function rollBackDigest(program: string): Promise<void> {
  const helm = useChart(program, [workload('Deployment', '{{ .Values.image }}')])
  const first = await release()
  await helm(`install web ${ns.name} --set=image=${first.tag}`)
  const bad = await release()
  await helm(`upgrade web ${ns.name} --set=image=${bad.pinned}`)
  expect(await ns.images('Deployment')).toEqual([bad.pinned])
  const good = await release()
  await helm('rollback web 1')
  expect(await ns.images('Deployment')).toEqual([good.pinned])

  // This digest is Countersign's, so Helm's next release keeps it.
  await release()
  await helm(`upgrade web ${ns.name} --set=image=${first.tag}`)
  expect(await ns.images('Deployment')).toEqual([good.pinned])
}

export async function releaseTwoBuilds(program: string): Promise<void> {
  const first = await release()
  const web = workload('Deployment', first.tag)
  Object.assign(web.spec.template!.metadata!, {
    annotations: { build: 'b{{ .Release.Revision }}' },
  })
  const annotations = { 'helm.sh/hook': 'pre-upgrade' }
  const helm = useChart(program, [
    web,
    workload('Job', first.tag, { name: 'migrate', annotations }),
  ])
  await helm(`install web ${ns.name}`)
  const second = await release()
  const { stderr } = await helm(`upgrade web ${ns.name}`)
  expect([await ns.images('Job'), await ns.images('Deployment')]).toEqual([
    [second.pinned],
    [first.pinned],
  ])
  expect(stderr).toContain(PINNING_SAYS.runsOldDigest)
  expect(stderr).toContain(PINNING_SAYS.twoBuilds)
  expect(stderr).toContain(PINNING_SAYS.setImage(second.pinned))
}

export async function restartAndEdit(): Promise<void> {
  const first = await release()
  await ns.create(workload('Deployment', first.tag))
  const second = await release()
  const restart = await ns.kubectl('rollout restart deployment/web')
  expect(restart.stderr).toMatch(
    new RegExp(`^Warning: ${PINNING_SAYS.moved('\\S+')}.*${PINNING_SAYS.runsOldDigest}.*\n$`),
  )
  expect(restart.stderr).toContain(second.pinned)

  const target = { url: `http://${stage.registry.host}`, repository: ns.name }
  const { digest } = await pushImage(target, { text: 'next version', tag: '2' })
  const edited = first.pinned.replace(':1@', ':2@')
  const { stderr } = await ns.kubectl(`set image deployment/web app=${edited}`)
  expect(stderr).toContain(PINNING_SAYS.keepsDigestOf(first.tag))
  expect(stderr).toContain(`:2@${digest}`)
}

export async function keepHotfix(): Promise<void> {
  const first = await release()
  const apply = () =>
    ns.kubectl(
      'apply --server-side --force-conflicts --field-manager=gitops -f -',
      workload('Deployment', first.tag),
    )
  await apply()
  const hotfix = await release()
  await ns.kubectl(`set image deployment/web app=${hotfix.pinned}`)
  await release()
  // The first apply takes the field over, so that `managedFields` name only the GitOps tool.
  for (const round of [1, 2]) {
    await apply()
    expect(await ns.images('Deployment'), `apply ${round}`).toEqual([hotfix.pinned])
  }
}

export async function removeDigestUnnamed(): Promise<void> {
  const first = await release()
  await stage.plane.api('POST', ns.pathOf('Deployment'), workload('Deployment', first.pinned))
  const second = await release()
  await stage.plane.api('PUT', `${ns.pathOf('Deployment')}/web`, workload('Deployment', first.tag))
  expect(await ns.images('Deployment')).toEqual([second.pinned])
}

/** Under `pin: pods`, the earlier revision has the tag alone. */
export async function undoDigest(kind: 'Deployment' | 'StatefulSet'): Promise<void> {
  const { tag } = await release()
  await ns.create(workload(kind, tag))
  await expect.poll(() => ns.list('Pod')).toHaveLength(1)
  await ns.kubectl(`set image ${kind}/web app=${(await release()).pinned}`)
  await ns.atRest()
  await ns.kubectl(`rollout undo ${kind}/web`)
  expect(await ns.images(kind)).toEqual([tag])
}

export async function restartUnsigned(): Promise<void> {
  const first = await release()
  await ns.create(workload('Deployment', first.tag, {}, { strategy: { type: 'Recreate' } }))
  await expect.poll(() => ns.images('Pod')).toEqual([first.pinned])
  await stage.registry.push(ns.name)
  expect(await ns.refusal('rollout restart deployment/web')).toContain(UNSIGNED)
  expect(await ns.images('Pod')).toEqual([first.pinned])
}
