import { parse } from 'yaml'
import { readBlocks } from '../../guide.ts'
import type { Key } from '../builds.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { OWN, VENDORS, type Workload } from '../workloads.ts'

export const DEFAULT_DENY = 'policies/default-deny.yaml'

/** The repositories of each vendor that signs, by its key. `proxy` is the mesh's sidecar. */
export const SIGNED_BY = {
  mesh: ['mesh-control', 'proxy'],
  monitoring: ['metrics', 'alerts', 'logs', 'node-metrics', 'dashboards'],
  // Operators make the Pods of these two.
  streams: ['kafka', 'queue'],
} satisfies Partial<Record<Key, string[]>>

export type Vendor = keyof typeof SIGNED_BY

export const SIGNING_VENDORS = Object.keys(SIGNED_BY) as Vendor[]

const DAY_MS = 24 * 60 * 60 * 1000

export const nameVendorPolicy = (vendor: Vendor) => `policies/${vendor}.yaml`

/** The start of the names of all images in a vendor's repository. */
const nameRepository = ({ stage }: Story, name: string) =>
  `${stage.registry.host}/${VENDORS}/${name}:`

export function findVendor(story: Story, image: string): Vendor | undefined {
  return SIGNING_VENDORS.find((vendor) =>
    SIGNED_BY[vendor].some((name) => image.startsWith(nameRepository(story, name))),
  )
}

/** The images of a workload's Pods, with the injected one. */
export function listImages({ injected }: Story, each: Workload): string[] {
  return [each.image, ...(each.injected ? [injected[each.injected]] : [])]
}

/** Whether an image of a workload is neither the company's nor from a vendor that signs. */
export function lacksSigner(story: Story, image: string): boolean {
  return image.includes(`/${VENDORS}/`) && findVendor(story, image) === undefined
}

/** Gives each vendor a key, and a copy of the project's first policy with that key and its repositories. */
export function writeVendorPolicies(story: Story): void {
  const { project } = story
  for (const vendor of SIGNING_VENDORS) {
    const text = project.read(POLICY).replaceAll('the key of this project', `the key of ${vendor}`)
    const policy = parse(text)
    policy.metadata.name = vendor
    policy.spec.attestors[0].cosign.key = { data: project.createKey(vendor) }
    policy.spec.matchImageReferences = SIGNED_BY[vendor].map((name) => ({
      glob: `${nameRepository(story, name)}*`,
    }))
    project.write(nameVendorPolicy(vendor), policy)
  }
}

/** Exempts each image without a signer for a month, in its namespace. Returns the starts of their names. */
export function writeExceptions(story: Story): string[] {
  const { project, workloads } = story
  project.edit('countersign.yaml', (config) =>
    config.set('exceptions', { namespaces: [OWN, VENDORS] }),
  )
  return [OWN, VENDORS].flatMap((namespace) => {
    const starts = workloads
      .filter((each) => each.namespace === namespace)
      .flatMap((each) => listImages(story, each))
      .filter((image) => lacksSigner(story, image))
      .map((image) => image.replace(/[^:]+$/, ''))
    const exception = parse(readBlocks('exceptions.md', 'Write the exception', 'yaml')[0])
    exception.metadata = { name: `unsigned-in-${namespace}`, namespace }
    exception.spec.policyRefs[0].name = 'default-deny'
    exception.spec.matchConditions[0].expression = `request.namespace == "${namespace}"`
    exception.spec.images = starts.map((start) => `${start}*`)
    exception.spec.expiresAt = new Date(Date.now() + 30 * DAY_MS).toISOString()
    project.write(`policies/unsigned-in-${namespace}.yaml`, exception)
    return starts
  })
}

export function setAction({ project }: Story, file: string, action: 'Audit' | 'Deny'): void {
  project.edit(file, (policy) => policy.setIn(['spec', 'validationActions'], [action]))
}
