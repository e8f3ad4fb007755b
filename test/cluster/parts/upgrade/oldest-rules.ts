import { expect } from 'vitest'
import { imagesOf } from '../objects.ts'
import { DEFAULT_DENY } from '../story/default-deny/vendors.ts'
import type { Story } from '../story/story.ts'
import { VENDORS } from '../story/workloads.ts'
import { succeeded } from '../workspace.ts'
import { publishBundle, waitForBundle } from './bundle.ts'
import { run, runAll } from './project.ts'
import { ATTESTED_POLICY, WIDE_EXCEPTION } from './signers.ts'

// A config without `defaults` gives 0.10.0 its oldest rules. These are the changelog's steps for it.

const SIGNER = ['metadata', 'annotations', 'countersign.dev/signer']
const EMPTIED = 'policies/emptied.yaml'

/** Takes out all that those rules do not ask for, and adds an exception whose last image is gone. */
export function useOldestRules({ project }: Story): void {
  project.edit('countersign.yaml', (config) => {
    for (const key of [['defaults'], ['pin'], ['exceptions', 'clusterWide']])
      expect(config.deleteIn(key), key.join('.')).toBe(true)
  })
  project.edit(ATTESTED_POLICY, (policy) => expect(policy.deleteIn(SIGNER)).toBe(true))
  // Unlisted provenance counts only in the webhook of default deny, and each match condition gets another.
  for (const file of [DEFAULT_DENY, ATTESTED_POLICY])
    project.edit(file, (policy) => policy.deleteIn(['spec', 'matchConditions']))
  const expression = `request.namespace == '${VENDORS}' && request.name == 'retired'`
  project.write(EMPTIED, {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { namespace: VENDORS, name: 'emptied' },
    spec: {
      policyRefs: [{ name: 'default-deny', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'retired', expression }],
      images: [],
    },
  })
}

/** Makes the edits that `lint` names, and keeps the templates pinned. */
export async function makeEdits(story: Story): Promise<void> {
  const { project } = story
  async function expectNamed(exitCode: number, ...texts: string[]): Promise<void> {
    const { code, stdout, stderr } = await run(story, 'countersign lint')
    expect.soft(code, stdout + stderr).toBe(exitCode)
    for (const text of texts) expect.soft(stdout + stderr).toContain(text)
  }

  await expectNamed(1, `clusterWide: [${WIDE_EXCEPTION}]`, EMPTIED)
  project.remove(EMPTIED)
  project.edit('countersign.yaml', (config) => {
    config.setIn(['exceptions', 'clusterWide'], [WIDE_EXCEPTION])
    config.set('pin', 'workloads')
  })

  // Only policies that load are checked against default deny.
  await expectNamed(0, ATTESTED_POLICY, 'countersign.dev/signer: provenance')
  project.edit(ATTESTED_POLICY, (policy) => policy.setIn(SIGNER, 'provenance'))
}

/** The new functions first load the bundle that is there, so the command `release` publishes the edits. */
export async function publishEdits(story: Story, release: string): Promise<void> {
  await publishBundle(story, `node '${release}'`)
  await waitForBundle(story)
}

/** Releases a workload by its tag, and expects the digest in its template. */
export async function releasePinned(story: Story, version: string): Promise<void> {
  const workload = story.find('auth')
  const tag = workload.image.replace(/[^:]+$/, version)
  const { pinned } = await story.builds.push(tag, 'image-signing')
  await story.builds.scanAll([tag], 'scan.json')
  workload.image = tag
  story.ask(workload)
  succeeded(await story.tools.kubectl.apply())
  await story.settle()
  expect.soft(imagesOf(await story.read(workload))).toEqual([pinned])
  await runAll(story, 'countersign sync --refresh-only')
}
