import { expect } from 'vitest'
import { parse } from 'yaml'
import { commitGood, listRunbookSteps, TO_POLICIES } from '../../going-back.ts'
import { readBlocks, readException } from '../../guide.ts'
import { imagesOf } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { deploy, deployOrUpload, expectStop } from '../deploying.ts'
import { usesMap } from '../digest-map.ts'
import { listFailing, sortNames } from '../invariants.ts'
import { renderNextPod } from '../next-pod.ts'
import { listRefused } from '../outages.ts'
import { NOT_SIGNED, POLICY } from '../project.ts'
import { DOWN, type Story } from '../story.ts'
import { locateKind, VENDORS } from '../workloads.ts'
import { runsVendorImage, VENDOR_EXCEPTION } from './arriving.ts'

const URGENT_EXCEPTION = 'policies/urgent.yaml'
const MIRRORS = ['registries', 'mirrors']

/** Takes one of the runbook's steps while the registry is down, and expects that the list has kept every workload. */
async function changeDuringOutage(
  story: Story,
  change: () => Promise<void>,
  check: () => Promise<void>,
): Promise<void> {
  const { project, stage } = story
  const before = await listRefusedWithoutFunctions(story)
  await stage.registry.while(503, async () => {
    // The outage has lasted longer than the functions remember a signature.
    await project.recycle()
    expect(await refuse(story, 'export')).toContain(stage.registry.host)
    await change()
    await check()
    const after = await listRefusedWithoutFunctions(story)
    expect(after.filter((name) => !before.includes(name))).toEqual([])
  })
  await project.recycle()
  await project.refresh()
}

const listRefusedWithoutFunctions = (story: Story) =>
  story.stage.functions.while(DOWN, () => listRefused(story))

/** Sends a Pod of this workload that needs the functions. The map covers every tag, but no Pod without an owner. */
async function refuse(story: Story, name: string): Promise<string | undefined> {
  const next = await renderNextPod(story, story.find(name))
  if (usesMap(story)) next.metadata.ownerReferences = []
  return (await story.tryCreating(next)).refusal
}

/** Follows "A registry is down" in the runbook for one urgent workload, which is not listed. Until then, the project was good. */
export async function exemptDuringOutage(story: Story): Promise<void> {
  const { project, stage } = story
  succeeded(await stage.project.shell(commitGood('policies')))
  const exception = parse(readException('operations.md', 'Let one image in'))
  exception.metadata.name = 'urgent'
  exception.spec.images = imagesOf(await story.read(story.find('node-cache')))
  exception.spec.expiresAt = new Date(Date.now() + 86_400_000).toISOString()
  await changeDuringOutage(
    story,
    async () => {
      expect(await refuse(story, 'node-cache')).toContain(stage.registry.host)
      project.write(URGENT_EXCEPTION, exception)
      await deployOrUpload(story, {}, { isDown: true })
    },
    async () => {
      expect(await refuse(story, 'node-cache')).toBeUndefined()
      expect(await refuse(story, 'export')).toContain(stage.registry.host)
    },
  )
}

/** Adds a login from Secrets Manager, as the runbook advises against a rate limit. Only a real deployment gives the functions the right to read it. */
export async function logInDuringOutage(story: Story): Promise<void> {
  const { project, stage, cloud } = story
  const SecretString = JSON.stringify({ username: 'robot', password: 'password' })
  await cloud.account.call('secretsmanager', 'CreateSecret', {
    Name: 'countersign/robot',
    SecretString,
  })
  const [shown] = readBlocks('deploying.md', 'Store a secret in AWS', 'yaml')
  const { registries, secrets } = parse(
    shown.replace('registry.example.com', `"${stage.registry.host}"`),
  )
  project.edit('countersign.yaml', (config) => {
    config.setIn(['registries', 'credentials'], registries.credentials)
    config.set('secrets', secrets)
  })
  await changeDuringOutage(
    story,
    () => deploy(story, {}, { isDown: true }),
    async () => expect(await refuse(story, 'export')).toContain(stage.registry.host),
  )
}

/** Adds a mirror, through which the functions admit the workloads with tags too. */
export async function addMirrorDuringOutage(story: Story): Promise<void> {
  const { project, stage } = story
  const mirror = await stage.registry.startMirror()
  project.edit('countersign.yaml', (config) => {
    config.setIn(MIRRORS, [{ origin: stage.registry.host, endpoints: [mirror] }])
    for (const list of ['allow', 'plainHttp']) config.addIn(['registries', list], mirror)
  })
  await changeDuringOutage(
    story,
    () => deployOrUpload(story, {}, { isDown: true }),
    async () => expect(await refuse(story, 'export')).toBeUndefined(),
  )
}

/** Somebody cleans up after the outage, deletes the vendors' exception too, and forces the deployment. */
export async function denyTooMuch(story: Story): Promise<void> {
  for (const name of [URGENT_EXCEPTION, VENDOR_EXCEPTION]) story.project.remove(name)
  story.project.edit('countersign.yaml', (config) => config.deleteIn(MIRRORS))
  const whatIf = await story.whatIf()
  expect(whatIf.exitCode).toBe(1)
  story.forecasts.push({ source: 'the what-if', failing: listFailing(whatIf) })
  const denied = sortNames(story.workloads.filter(runsVendorImage))
  const before = await listRefusedWithoutFunctions(story)
  // Without the map, only the urgent exception has let the tag of the node cache come back.
  const lostInOutage = [...denied, ...(usesMap(story) ? [] : ['node-cache'])]
    .filter((name) => !before.includes(name))
    .sort()
  await expectStop(story, denied, { lostInOutage })
  await deployOrUpload(story, { exempt: undefined }, { forced: denied, lostInOutage })
  const lost = (await listRefusedWithoutFunctions(story)).filter((name) => !before.includes(name))
  expect.soft(lost, 'the workloads that no longer come back in an outage').toEqual(lostInOutage)
}

/** Follows "A policy denies too much" in the runbook, after a workload has lost its Pod. */
export async function goBackToAudit(story: Story): Promise<void> {
  const { plane } = story.stage
  await plane.send('DELETE', `${locateKind('Pod', VENDORS)}?labelSelector=app=ingress`)
  await expect
    .poll(() => plane.api('GET', `/api/v1/namespaces/${VENDORS}/events?fieldSelector=type=Warning`))
    .toContain(NOT_SIGNED)

  story.project.edit(POLICY, (policy) => policy.setIn(['spec', 'validationActions'], ['Audit']))
  story.ask(story.find('ingress'))
  await deployOrUpload(story, { denies: false })
  // The controller doubles its wait after each refusal, so the runbook has it try again at once.
  succeeded(
    await plane.kubectl(
      `annotate -n ${VENDORS} replicasets -l app=ingress countersign.dev/retry=1`,
    ),
  )
  await story.replacePods(story.pick('postgres', 'web', 'report'))
}

/** Follows "Go back to earlier policies" in the runbook, to the commit before the incidents. */
export async function goBackToGood(story: Story): Promise<void> {
  const [restore = '', ...rest] = listRunbookSteps(TO_POLICIES)
  expect(rest).toEqual(['npm run deploy', 'countersign sync', 'countersign status'])
  succeeded(await story.stage.project.shell(restore))
  await deploy(story, { denies: true, exempt: `${story.stage.registry.host}/${VENDORS}/` })
  await story.replacePods(story.pick('api', 'ingress'))
}
