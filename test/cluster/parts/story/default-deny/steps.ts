import { expect } from 'vitest'
import { IS_FULL } from '#test/runner/full.ts'
import { waitForCrds } from '../../crds.ts'
import { readDefinitions } from '../../exported.ts'
import { type KubeObject, pod } from '../../objects.ts'
import { waitForRbac } from '../../rbac.ts'
import { succeeded } from '../../workspace.ts'
import { deploy, deployOrUpload, expectStop } from '../deploying.ts'
import {
  checkToolsApplyAgain,
  listFailing,
  listLasting,
  nameIntruder,
  pushIntruders,
  sortNames,
  tryNextPod,
  tryNextPods,
} from '../invariants.ts'
import { listRefused, surviveOutage } from '../outages.ts'
import { NOT_SIGNED, POLICY } from '../project.ts'
import { INTRUDER, MADE_UP_OWNER } from '../rules.ts'
import { applyWorkloads, choosePinning, deployDenyPiecemeal } from '../steps/arriving.ts'
import { DOWN, type Story } from '../story.ts'
import { locate, locateKind, OWN, VENDORS } from '../workloads.ts'
import {
  expectCommandsAgree,
  expectStrangersOut,
  nameStranger,
  pushMissigned,
} from './strangers.ts'
import {
  createVendorKeys,
  DEFAULT_DENY,
  findVendor,
  lacksSigner,
  listImages,
  nameVendorPolicy,
  printExceptions,
  printVendorPolicies,
  SIGNED_BY,
  SIGNING_VENDORS,
  setAction,
  writeIdleVendors,
} from './vendors.ts'

/** The names of the workloads that run an image without a signer, as their own or as an injected one. */
const listWithoutSigner = (story: Story) =>
  sortNames(
    story.workloads.filter((each) =>
      listImages(story, each).some((image) => lacksSigner(story, image)),
    ),
  )

export async function startWorkloads(story: Story): Promise<void> {
  const { builds, workloads, injected } = story
  createVendorKeys(story)
  for (const image of [...workloads.map(({ image }) => image), ...Object.values(injected)])
    await builds.push(
      image,
      image.includes(`/${OWN}/`) ? 'image-signing' : findVendor(story, image),
    )
  await printVendorPolicies(story)
  await pushIntruders(story)
  await pushMissigned(story)
  choosePinning(story)
  await applyWorkloads(story)
}

export async function startTrial(story: Story): Promise<void> {
  succeeded(await story.project.run('clusters add prod-eu --context test --yes'))
  const covered = `${story.stage.registry.host}/${OWN}/`
  await deployOrUpload(story, { covered, keys: ['image-signing', ...SIGNING_VENDORS] })
  await expectTrial(story)
  await story.stage.functions.while(DOWN, async () => {
    await story.replacePods(story.pick('mailer', 'ingress'))
    expect((await story.tryCreating(pod(nameStranger(story)))).refusal).toBeUndefined()
  })
}

export async function denySigners(story: Story): Promise<void> {
  for (const file of [POLICY, ...SIGNING_VENDORS.map(nameVendorPolicy)])
    setAction(story, file, 'Deny')
  await deployDenyPiecemeal(story)
  story.intent = { ...story.intent!, denies: true }
  await expectTrial(story)
  const { stdout } = await story.project.run('audit --output inventory')
  expect
    .soft(stdout)
    .toMatch(/"identities":.*"event":"inventory-finished".*"event":"inventory-end"/s)
  expect((await story.tryCreating(pod(nameIntruder(story)))).refusal).toContain(NOT_SIGNED)
  await story.replacePods(story.pick('api', 'report', 'logs', 'kafka', 'postgres'))
}

/** Each workload's next Pod is admitted, with a warning that names just its images without a signer. The audit names the same workloads. */
async function expectTrial(story: Story): Promise<void> {
  for (const each of listLasting(story)) {
    const { refusal, warnings } = await tryNextPod(story, each)
    const images = listImages(story, each)
    const expected = images.filter((image) => lacksSigner(story, image))
    const named = images.filter((image) => warnings.some((text) => text.includes(image)))
    expect.soft({ refusal, named, warnings }, `the next Pod of ${each.name}`).toEqual({
      refusal: undefined,
      named: expected,
      warnings: expected.map(() => expect.stringContaining('Policy default-deny failed')),
    })
  }
  expect(listFailing(await story.project.audit())).toEqual(listWithoutSigner(story))
}

export async function denyTooEarly(story: Story): Promise<void> {
  setAction(story, DEFAULT_DENY, 'Deny')
  expect(listFailing(await story.whatIf())).toEqual(listWithoutSigner(story))
  // Every run has deploy stop when a vendor's policy is deleted.
  if (IS_FULL) await expectStop(story, listWithoutSigner(story))
  setAction(story, DEFAULT_DENY, 'Audit')
}

/** The same deployment turns the verified list on, which saves one. */
export async function addExceptions(story: Story): Promise<void> {
  const exempt = await printExceptions(story)
  succeeded(await story.project.run('clusters add prod-eu --with replacements --yes'))
  await deployOrUpload(story, { exempt, hasList: true })
  expect(await tryNextPods(story)).toEqual({ refused: [], warned: [] })
  expect(await story.tryCreating(pod(nameStranger(story)))).toEqual({
    refusal: undefined,
    warnings: [expect.stringContaining(nameStranger(story))],
  })
}

/** The same deployment adds the idle vendors. The steps before it are quicker without them. */
export async function denyByDefault(story: Story): Promise<void> {
  const { project } = story
  writeIdleVendors(story)
  setAction(story, DEFAULT_DENY, 'Deny')
  succeeded(await project.run('lint --strict'))
  const whatIf = await story.whatIf()
  expect([whatIf.exitCode, listFailing(whatIf)]).toEqual([0, []])
  await deploy(story, { covered: '' })
  // The other Pods stay as they are, so that the outage also meets some from before Countersign.
  await story.replacePods(story.pick('web', 'checkout', 'report', 'metrics', 'queue', 'postgres'))
  // The operator that compares images would replace a pinned Pod again and again.
  const postgres = story.starts.find(({ app }) => app === 'postgres')
  expect(postgres?.containers.map(({ image }) => image)).toEqual([story.find('postgres').image])
  await expectTwoCalls(story)
}

/** The Pod has images of all four signers and an exempt one. It has no owner, so the list does not apply. */
async function expectTwoCalls(story: Story): Promise<void> {
  const own = story.pick('api', 'logs', 'kafka').map(({ image }) => image)
  const images = [...own, ...Object.values(story.injected)]
  const containers = images.map((image, at) => ({ name: `c${at}`, image }))
  const answer = await story.tryCreating(pod(images[0]!, { name: 'counted' }, { containers }))
  expect(answer).toEqual({ refusal: undefined, warnings: [] })
  const calls = story.stage.functions.calls.filter(
    ({ request }) => request?.object?.metadata.name === 'counted',
  )
  expect(calls.map(({ phase }) => phase)).toEqual(['mutate', 'validate'])
}

export async function keepStrangersOut(story: Story): Promise<void> {
  await expectStrangersOut(story, { isUp: true })
  await expectCommandsAgree(story)
  await checkToolsApplyAgain(story)
}

export async function loseFunctions(story: Story): Promise<void> {
  await surviveOutage(story, 'the functions are down', async () => {
    await story.settle()
    await expectStrangersOut(story, { isUp: false })
    await expectUpkeepWorks(story)
  })
}

export function loseRegistry(story: Story): Promise<void> {
  return surviveOutage(story, 'the registry answers 503')
}

/** Labels a workload and a Pod, removes a finalizer from each, and scales by an update of the workload itself. */
async function expectUpkeepWorks(story: Story): Promise<void> {
  const { api } = story.stage.plane
  for (const each of story.pick('dashboards', 'ingress')) {
    const pods = locateKind('Pod', each.namespace)
    const { items } = JSON.parse(await api('GET', `${pods}?labelSelector=app=${each.name}`))
    for (const where of [locate(each), `${pods}/${items[0].metadata.name}`])
      for (const metadata of [
        { labels: { team: 'platform' } },
        { finalizers: ['example.com/keep'] },
        { finalizers: null },
      ])
        await api('PATCH', where, { metadata })
  }
  const growing = story.find('ledger')
  story.asked.push(growing.name)
  await api('PATCH', locate(growing), { spec: { replicas: ++growing.replicas } })
}

export async function dropVendor(story: Story): Promise<void> {
  const { project, stage } = story
  const dropped = [...SIGNED_BY.monitoring].sort()
  const { image } = story.find('logs')
  const listed = pod(story.builds.find(image).pinned, { ...INTRUDER, ...MADE_UP_OWNER })
  project.remove(nameVendorPolicy('monitoring'))
  expect(listFailing(await story.whatIf())).toEqual(dropped)
  await expectStop(story, dropped, { lostInOutage: dropped })
  await project.upload()

  // The webhooks still name the deleted policy.
  const tryPod = async (object: KubeObject) => (await story.tryCreating(object, VENDORS)).refusal
  expect(await tryPod(pod(image))).toContain('no policy names a signer')
  expect(await tryPod(listed)).toBeUndefined()
  const { code, stdout, stderr } = await project.run('sync --refresh-only')
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('need other webhooks')])
  await waitForRbac(stage.plane.api)
  expect(await tryPod(listed)).toContain('no policy names a signer')
  expect(await listRefused(story)).toEqual(dropped)

  await project.sync()
  expect(await tryPod(listed)).toContain('no policy names a signer')
  expect(await tryNextPods(story)).toEqual({ refused: dropped, warned: [] })
  expect(await stage.functions.while(DOWN, () => listRefused(story))).toEqual(dropped)
}

export async function offerToKyverno({ stage, project }: Story): Promise<void> {
  const name = 'imagevalidatingpolicies.policies.kyverno.io'
  const { kubectl } = stage.plane
  succeeded(await kubectl('create --validate=false -f -', readDefinitions().get(name)))
  await waitForCrds(stage.plane.api)
  const offer = (text: string) => kubectl('create --dry-run=server --validate=strict -f -', text)
  succeeded(await offer(project.read(DEFAULT_DENY)))
  const misspelt = await offer(project.read(DEFAULT_DENY).replace('required:', 'require:'))
  expect(misspelt.stderr).toContain('unknown field')
}
