import { expect } from 'vitest'
import { requiring } from '#test/fakes/native-policies.ts'
import { pod } from '../objects.ts'
import { succeeded } from '../workspace.ts'
import { INTRUDER } from './rules.ts'
import type { Story } from './story.ts'
import { OWN, VENDORS } from './workloads.ts'

// The cluster's own rules about an image's name: two ValidatingAdmissionPolicies.

/** The ways in which a rule reads the name. Only the second holds if the rule sees a digest. */
export const WHOLE_NAME = 'c.image'
export const WITHOUT_DIGEST = "c.image.split('@')[0]"

type Reading = typeof WHOLE_NAME | typeof WITHOUT_DIGEST

export const VERSION_TAG = 'version-tag'
export const NO_LATEST = 'no-latest'

export const requireVersion = (name: Reading) =>
  `object.spec.containers.all(c, ${name}.matches(':[0-9.]+$'))`

export const forbidLatest = (name: Reading) =>
  `object.spec.containers.all(c, !${name}.endsWith(':latest'))`

export const selectNamespaces = (...values: string[]) => ({
  matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values }],
})

/** A signed image of the company's. */
export const nameOwnLatest = ({ stage }: Story) => `${stage.registry.host}/${OWN}/api:latest`

/** The API server names only one policy that refuses, so the ban is alone in the vendors' namespace. */
function renderRules(reading: Reading) {
  const within = (name: string, ...namespaces: string[]) => ({
    name,
    binding: { matchResources: { namespaceSelector: selectNamespaces(...namespaces) } },
  })
  const items = [
    ...requiring(requireVersion(reading), within(VERSION_TAG, OWN)),
    ...requiring(forbidLatest(reading), within(NO_LATEST, OWN, VENDORS)),
  ]
  return { apiVersion: 'v1', kind: 'List', items }
}

export async function findRefusal(story: Story, image: string, namespace = OWN): Promise<string> {
  return (await story.tryCreating(pod(image, INTRUDER), namespace)).refusal ?? 'admitted'
}

/** Which of the rules refuse a version and the tag latest, each with a digest. */
async function listRefusing(story: Story): Promise<string[]> {
  const pin = (image: string) => story.builds.find(image).pinned
  const answers = [
    await findRefusal(story, pin(story.find('api').image)),
    await findRefusal(story, pin(nameOwnLatest(story)), VENDORS),
  ]
  return [VERSION_TAG, NO_LATEST].filter((name, at) => answers[at]?.includes(`'${name}'`))
}

/** Applies both rules, and waits until they are in force. */
export async function applyNameRules(story: Story, reading: Reading) {
  succeeded(await story.stage.plane.kubectl('apply -f -', renderRules(reading)))
  await expect
    .poll(() => listRefusing(story))
    .toEqual(reading === WHOLE_NAME ? [VERSION_TAG] : [NO_LATEST])
  const unpinned = `${story.stage.registry.host}/stranger/absent:latest`
  await expect.poll(() => findRefusal(story, unpinned, VENDORS)).toContain(NO_LATEST)
}

/** Other steps release tags that are no versions, and expect that only Countersign refuses a Pod. */
export async function removeNameRules(story: Story): Promise<void> {
  succeeded(await story.stage.plane.kubectl('delete -f -', renderRules(WHOLE_NAME)))
  await expect
    .poll(() => findRefusal(story, nameOwnLatest(story)))
    .not.toContain('ValidatingAdmissionPolicy')
}
