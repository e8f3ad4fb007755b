import { expect } from 'vitest'
import { parse } from 'yaml'
import { readBlocks, readException } from '../../guide.ts'
import { pod, workload } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { deployOrUpload } from '../deploying.ts'
import { listFailing, nameIntruder, pushIntruders, sortNames } from '../invariants.ts'
import { NOT_SIGNED, POLICY } from '../project.ts'
import { DOWN, type Story } from '../story.ts'
import { locateKind, OWN, VENDORS, type Workload } from '../workloads.ts'
import { trustBothKeys } from './keys.ts'

export const VENDOR_EXCEPTION = 'policies/vendors.yaml'

/** Whether a workload runs an image of a vendor, as its own or as an injected one. */
export const runsVendorImage = ({ namespace, injected }: Workload) =>
  namespace === VENDORS || injected !== undefined

export async function startWorkloads(story: Story): Promise<void> {
  await pushFirstBuilds(story)
  await applyWorkloads(story)
}

export async function pushFirstBuilds(story: Story): Promise<void> {
  const { builds, workloads } = story
  for (const { image, namespace, isOldest } of workloads)
    await builds.push(
      image,
      namespace === VENDORS ? undefined : isOldest ? 'older' : 'image-signing',
    )
  for (const image of Object.values(story.injected)) await builds.push(image)
  await pushIntruders(story)
}

/** Has each tool create its workloads, and runs each CronJob once. */
export async function applyWorkloads(story: Story): Promise<void> {
  const { workloads } = story
  story.ask(...workloads.filter(({ kind }) => kind !== 'CronJob'))
  for (const each of story.pick('web', 'admin')) story.askForMigration(each)
  await Promise.all(Object.values(story.tools).map(async (tool) => succeeded(await tool.apply())))
  await story.replacePods(workloads.filter(({ kind }) => kind === 'CronJob'))
}

/** The page on pinning says to annotate Terraform's workloads in a cluster that pins workloads. */
function keepTerraformUnpinned({ workloads }: Story): void {
  for (const each of workloads.filter(({ tool }) => tool === 'terraform'))
    each.annotations = { 'countersign.dev/pin': 'pods' }
}

/** `init` writes `pin: pods`, which the other variant changes. */
export function choosePinning(story: Story): void {
  if (story.pin === 'pods') return
  story.project.edit('countersign.yaml', (config) => config.set('pin', 'workloads'))
  keepTerraformUnpinned(story)
}

export async function addCluster({ project }: Story): Promise<void> {
  succeeded(await project.run('clusters add prod-eu --context test --yes'))
}

export async function startTrial(story: Story): Promise<void> {
  const { project, workloads } = story
  choosePinning(story)
  await addCluster(story)
  await deployOrUpload(story, { denies: false, covered: '', keys: ['image-signing'] })
  expect(listFailing(await project.audit())).toEqual(
    sortNames(workloads.filter((each) => runsVendorImage(each) || each.isOldest)),
  )

  // The other Pods stay older than Countersign, so that the what-if has to go by their status.
  await story.replacePods(story.pick('api', 'checkout', 'report', 'auth', 'postgres'))
  const started = story.starts.flatMap(({ containers }) => containers.map(({ image }) => image))
  expect(started).toEqual(
    expect.arrayContaining(story.pick('api', 'postgres').map(({ image }) => image)),
  )
  expect(
    started.filter((image) => image.includes('@')),
    'what the trial has pinned',
  ).toEqual([])
  await story.stage.functions.while(DOWN, async () => {
    await story.replacePods(story.pick('mailer', 'ingress'))
    const unsigned = workload('Deployment', nameIntruder(story), { name: 'intruder' })
    expect((await story.tryCreating(unsigned)).refusal).toBeUndefined()
  })
}

export async function denyOwnRegistry(story: Story): Promise<void> {
  const covered = `${story.stage.registry.host}/${OWN}/`
  story.project.edit(POLICY, (policy) => {
    policy.setIn(['spec', 'validationActions'], ['Deny'])
    policy.setIn(['spec', 'matchImageReferences', 0, 'glob'], `${covered}*`)
  })
  expect(listFailing(await story.whatIf())).toEqual(['auth', 'export'])
  trustBothKeys(story)
  await expectCleanWhatIf(story)
  await deployDenyPiecemeal(story, expectFailingOpen)
  story.intent = { denies: true, covered, keys: ['image-signing', 'older'] }
  await story.stage.functions.while(DOWN, async () => {
    const { refusal } = await story.tryCreating(pod(story.find('api').image))
    expect(refusal).toContain('failed calling webhook')
  })
  await story.replacePods(story.pick('api', 'payments', 'report', 'export', 'postgres'))
}

/**
 * Goes through every mix of the two functions and the webhooks, none of which may deny a signed image.
 * While only validate denies, a tag gets no digest, and so 503. `npm run deploy` does not stay in such a mix, so the functions are started by hand.
 */
export async function deployDenyPiecemeal(
  story: Story,
  beforeSync?: (story: Story) => Promise<void>,
): Promise<void> {
  const { project } = story
  const [trial, deny] = [story.stage.functions.listDeployed(), await project.build()]
  const versions = { mutate: trial, validate: trial }
  const start = (phase: keyof typeof versions, version: typeof trial) => () => {
    versions[phase] = version
    return project.start(version, phase)
  }
  const steps = [
    start('validate', deny),
    start('mutate', deny),
    () => beforeSync?.(story),
    start('validate', trial),
    () => project.sync(),
    start('mutate', trial),
    start('validate', deny),
    start('mutate', deny),
  ]
  const isPinning = story.pin === 'workloads'
  for (const [at, step] of steps.entries()) {
    await step()
    const { mutate, validate } = versions
    for (const kind of ['Pod', 'Deployment'] as const) {
      const signed = workload(kind, story.find('api').image, { name: 'signed' })
      const where = `${locateKind(kind, OWN)}?dryRun=All`
      const { code, text } = await story.stage.plane.send('POST', where, signed)
      const isWaiting = validate === deny && mutate === trial && (kind === 'Pod' || isPinning)
      expect.soft(code, `a ${kind} in mix ${at}: ${text}`).toBe(isWaiting ? 503 : 201)
    }
  }
}

/** Between the deployment and the sync, the policy denies, and status says that its webhooks still fail open. */
async function expectFailingOpen(story: Story): Promise<void> {
  const { refusal } = await story.tryCreating(pod(nameIntruder(story)))
  expect(refusal).toContain(NOT_SIGNED)
  const { code, stdout } = await story.project.run('status -o json')
  const shown = readBlocks('deny.md', 'Deploy the policy', 'text')[0].trim()
  const message = expect.stringContaining(shown)
  expect(JSON.parse(stdout).clusters[0].problems).toContainEqual(
    expect.objectContaining({ level: 'fail', type: 'failing-open', message }),
  )
  expect(code).toBe(1)
}

export async function denyAllButVendors(story: Story): Promise<void> {
  const { project, workloads } = story
  project.edit(POLICY, (policy) => policy.setIn(['spec', 'matchImageReferences', 0, 'glob'], '*'))
  expect(listFailing(await story.whatIf())).toEqual(sortNames(workloads.filter(runsVendorImage)))

  const exempt = exemptVendors(story)
  await expectCleanWhatIf(story)
  await deployOrUpload(story, { covered: '', exempt })
  await story.replacePods(workloads)
}

/** Writes the vendors' exception. Returns the start of the names of its images. */
export function exemptVendors({ project, stage }: Story): string {
  const exempt = `${stage.registry.host}/${VENDORS}/`
  const exception = parse(readException('exceptions.md', 'Write the exception'))
  exception.metadata.name = 'vendors'
  exception.spec.matchConditions[0].expression = `request.namespace in ["${OWN}", "${VENDORS}"]`
  exception.spec.images = [`${exempt}*`]
  delete exception.spec.expiresAt
  project.write(VENDOR_EXCEPTION, exception)
  project.edit('countersign.yaml', (config) =>
    config.setIn(['exceptions', 'clusterWide'], [`${OWN}/vendors`]),
  )
  return exempt
}

/** Expects a what-if after which the guides say to deploy, and notes it for the fourth invariant. */
export async function expectCleanWhatIf(story: Story): Promise<void> {
  const whatIf = await story.whatIf()
  // A trial stops nothing in an outage, so a policy that begins to deny may rightly cause that warning.
  const warned = whatIf.clusters[0]!.workloads.filter(({ warnings }) =>
    warnings?.some(({ type }) => type !== 'lost-in-outage'),
  )
  story.forecasts.push({ source: 'the what-if', failing: listFailing(whatIf) })
  expect([whatIf.exitCode, listFailing(whatIf), warned]).toEqual([0, [], []])
}
