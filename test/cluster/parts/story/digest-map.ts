import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { imagesOf, type KubeObject } from '../objects.ts'
import { succeeded } from '../workspace.ts'
import { listLasting } from './invariants.ts'
import type { Story } from './story.ts'
import type { Workload } from './workloads.ts'

export const MARK = 'countersign.dev/digest-map'

/** The list comes with the digest map. One variant goes the way of older clusters, and pins workloads in its place. */
export const usesMap = ({ pin, hasDefaultDeny }: Story) => pin === 'pods' || hasDefaultDeny

/** Leaves the project and the cluster as `clusters add` does where Kubernetes cannot have the map. */
export async function removeMap({ project, stage }: Story): Promise<void> {
  project.edit('countersign.yaml', (config) =>
    config.deleteIn(['clusters', 0, 'replacements', 'tags']),
  )
  const kinds = 'mutatingadmissionpolicybinding,mutatingadmissionpolicy,clusterrole'
  succeeded(await stage.plane.kubectl(`delete ${kinds} countersign-digests --ignore-not-found`))
}

/** Every workload is stored with the image that its team has written. */
export async function expectTemplatesUntouched(story: Story): Promise<void> {
  for (const each of listLasting(story).filter(({ kind }) => kind !== 'Database'))
    expect.soft(imagesOf(await story.read(each)), `the stored ${each.name}`).toEqual([each.image])
}

/** Both `audit` and `status` have to say that every workload would come back. */
export async function expectAllForetold(story: Story, audit: AuditReport): Promise<void> {
  const { length } = listLasting(story)
  const all = { workloads: length, comeBack: length }
  expect.soft(audit.clusters[0]!.replacements, 'what audit foretells').toMatchObject({
    ...all,
    blocked: [],
  })
  const { stdout } = succeeded(await story.project.run('status -o json'))
  expect
    .soft(JSON.parse(stdout).clusters[0].replacements.forecast, 'what status foretells')
    .toEqual({ ...all, time: expect.any(String) })
}

/** The Pods of `tagged` have the digests of their tags, and say so if those came from the map. */
export function expectMapped(
  story: Story,
  pods: readonly KubeObject[],
  tagged: readonly Workload[],
  { canPin }: { canPin: boolean },
): void {
  for (const { name, image, injected } of tagged) {
    const sidecar = injected === undefined ? [] : [story.injected[injected]]
    const used = [image, ...sidecar.filter((each) => story.mustBeSigned(each))]
    for (const each of pods.filter(({ metadata }) => metadata.labels?.app === name)) {
      expect.soft(imagesOf(each)[0], `the image of ${name}`).toBe(story.builds.find(image).pinned)
      // The map also steps in for a mutate that could pin, but has not answered in time.
      expect
        .soft(each.metadata.annotations?.[MARK], `the mark of ${name}`)
        .toBeOneOf([`used ${used.join(' ')}`, ...(canPin ? ['not-needed'] : [])])
    }
  }
}
