import { expect } from 'vitest'
import { renderVendorPolicies } from '#test/fakes/vendor-policies.ts'
import { IS_FULL } from '#test/runner/full.ts'
import { pod } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import type { Key } from '../builds.ts'
import { deployOrUpload } from '../deploying.ts'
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

/** Gives each vendor a key, and saves its public half as a user would download it. */
export function createVendorKeys({ project, stage }: Story): void {
  for (const vendor of SIGNING_VENDORS)
    stage.workspace.write(`${vendor}.pub`, project.createKey(vendor))
}

/** Has `verify` print each vendor's policy, from one of its images. */
export async function printVendorPolicies(story: Story): Promise<void> {
  for (const vendor of SIGNING_VENDORS) {
    const { image } = story.workloads.find((each) => findVendor(story, each.image) === vendor)!
    const globs = SIGNED_BY[vendor].map((name) => `${nameRepository(story, name)}*`).join(' ')
    const print = `--print-policy --images ${globs} --output-file ${nameVendorPolicy(vendor)}`
    succeeded(await story.project.run(`verify ${image} --key ${vendor}.pub ${print}`))
  }
}

export const nameOther = (story: Story, vendor: Vendor) =>
  `${nameRepository(story, `${vendor}-tools`)}1`

export const nameOtherPolicy = (vendor: Vendor) => `policies/${vendor}-tools.yaml`

/** Gives a vendor's key a second policy that denies, for an image that no workload runs. */
export async function trustKeyAgain(story: Story, vendor: Vendor): Promise<void> {
  const { tag } = await story.builds.push(nameOther(story, vendor), vendor)
  const file = nameOtherPolicy(vendor)
  const line = `verify ${tag} --key ${vendor}.pub --print-policy --output-file ${file}`
  succeeded(await story.project.run(line))
  setAction(story, file, 'Deny')
}

/** Writes the key of a vendor that only attests, and `provenance.json`. Returns the public key. */
export function createBuilder({ project, stage }: Story): string {
  const key = project.createKey('builder')
  stage.workspace.write('builder.pub', key)
  stage.workspace.write('provenance.json', {
    buildDefinition: { buildType: 'https://example.com/build/v1', externalParameters: {} },
    runDetails: { builder: { id: 'https://ci.example.com/builder' } },
  })
  return key
}

/** The vendor signs nothing, and attests only its platforms. Its third release lacks one attestation. */
export async function trustAttestingVendor(story: Story): Promise<void> {
  const { project, builds } = story
  const release = (version: number) => `${nameRepository(story, 'builder')}${version}`
  const tryRelease = (version: number) => story.tryCreating(pod(release(version)), VENDORS)
  createBuilder(story)
  await builds.pushAttestedIndex(release(1), 'provenance.json', ['amd64', 'arm64'])
  await builds.pushAttestedIndex(release(2), 'provenance.json', ['amd64', 'arm64'])
  await builds.pushAttestedIndex(release(3), 'provenance.json', ['amd64'])
  expect((await tryRelease(1)).refusal).toContain('no policy names a signer')

  const file = 'policies/builder.yaml'
  const line = `verify ${release(1)} --key builder.pub --type slsaprovenance1`
  succeeded(await project.run(`${line} --print-policy --output-file ${file}`))
  setAction(story, file, 'Deny')
  await deployOrUpload(story, {})
  for (const version of [1, 2])
    expect(await tryRelease(version)).toEqual({ refusal: undefined, warnings: [] })
  expect((await tryRelease(3)).refusal).toContain('linux/arm64')
}

/** The project also trusts this many vendors that run nothing in the cluster. Every command loads them all. */
const IDLE_VENDORS = IS_FULL ? 300 : 30

export function writeIdleVendors({ stage }: Story): void {
  for (const { name, text } of renderVendorPolicies(IDLE_VENDORS))
    stage.workspace.write(`policies/${name}`, text)
}

/** Has `audit` print exceptions for a month, and lets these namespaces hold exceptions. */
export async function printExceptionsTo({ project }: Story, file: string, namespaces: string[]) {
  project.edit('countersign.yaml', (config) =>
    config.setIn(['exceptions', 'namespaces'], namespaces),
  )
  const date = new Date(Date.now() + 30 * DAY_MS).toISOString().slice(0, 10)
  succeeded(await project.run(`audit --print-exceptions --expires ${date} --output-file ${file}`))
}

/** Prints the first exceptions. Returns the images without a signer, which they have to exempt. */
export async function printExceptions(story: Story): Promise<string[]> {
  await printExceptionsTo(story, 'policies/exceptions.yaml', [OWN, VENDORS])
  return story.workloads
    .flatMap((each) => listImages(story, each))
    .filter((image) => lacksSigner(story, image))
}

export function setAction({ project }: Story, file: string, action: 'Audit' | 'Deny'): void {
  project.edit(file, (policy) => policy.setIn(['spec', 'validationActions'], [action]))
}
