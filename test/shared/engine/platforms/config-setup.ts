import { NOT_ROOT, pushUsersIndex } from '#test/fakes/multi-arch.ts'
import { admit, podWith, said } from '#test/fakes/world.ts'
import { only, policy, world } from '../attestations/setup.ts'

export const RULE = `images.containers.all(i, ${NOT_ROOT})`
export const ROOT_ON_ARM = ['linux/amd64', 'linux/arm64 root']
export const FAILS_ON_ARM = /failed: it is false \(platform "linux.arm64"\)/
export const ADMITTED = /^admitted$/

let pushes = 0

export async function push(entries: readonly string[]) {
  const target = { url: world.registry.url, repository: `users/${++pushes}` }
  return { target, ...(await pushUsersIndex(target, entries)) }
}

/** An image policy that verifies nothing, and by default forbids root. */
export const aboutConfig = (spec: object = {}) =>
  policy({
    attestors: [],
    attestations: [],
    ...only(RULE),
    spec: { validationConfigurations: { required: false }, ...spec },
  })

export const onNode = (architecture: string) => ({
  nodeSelector: { 'kubernetes.io/arch': architecture },
})

export async function decide(images: string[], spec: object = {}, policies = [aboutConfig()]) {
  const pod = podWith(images)
  const sent = { ...pod, spec: { ...Object(pod.spec), ...spec } }
  return said((await admit(await world.engine(policies), sent)).validated)
}
