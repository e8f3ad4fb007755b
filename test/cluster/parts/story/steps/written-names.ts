import path from 'node:path'
import { expect } from 'vitest'
import { stringify } from 'yaml'
import { readDeployment } from '#cli/common/deployment.ts'
import { createBusyMutate } from '#test/fakes/busy.ts'
import { IS_FULL } from '#test/runner/full.ts'
import { imagesOf, type KubeObject, pod, workload } from '../../objects.ts'
import { exception } from '../../policies.ts'
import { validatingPolicy } from '../../validating.ts'
import { succeeded } from '../../workspace.ts'
import type { Key } from '../builds.ts'
import { deployOrUpload } from '../deploying.ts'
import { usesMap } from '../digest-map.ts'
import { sortNames } from '../invariants.ts'
import { forbidLatest, requireVersion, WHOLE_NAME } from '../name-rules.ts'
import { listRefused, listTagged } from '../outages.ts'
import { NOT_SIGNED } from '../project.ts'
import { DOWN, type Story } from '../story.ts'
import { locateKind, OWN, renderManifest, type Workload } from '../workloads.ts'

const RULES = 'policies/names.yaml'
const BLOCK = 'policies/block-legacy.yaml'
const MUTATE = 'mutatingwebhookconfiguration/zzz.mutate.countersign.dev'
const APP = "object.metadata.?labels.?app.orValue('')"

type Supply = Awaited<ReturnType<typeof pushSupply>>

const deniedWith = (text: string) => expect.stringMatching(new RegExp(`^403 .*${text}`))

/**
 * Adds rules about names, exceptions and a block to a cluster that denies and has the verified list.
 * Afterwards the project's files are as before.
 */
export async function meetWrittenNames(story: Story): Promise<void> {
  const { project, intent } = story
  const supply = await pushSupply(story)
  // Without default deny, the operator's Pod starts with its tag.
  story.intent = { ...intent!, exempt: [intent?.exempt ?? [], supply.operated.tag].flat() }
  const rolling = describeWorkload('rolling', 'Deployment', supply.rolling.tag, 3)
  await start(story, rolling)
  await deployRules(story, supply)

  await expectOneResolution(story, rolling)
  await expectNewBuild(story, rolling)
  await expectRulesSeeTags(story, supply)
  await expectExceptionsPin(story, supply)
  await expectBlockHolds(story, supply)
  await expectRetryWithoutMutate(story, supply)
  await expectDebugging(story, supply)
  await expectComingBack(story)
  if (IS_FULL) await expectCommandsAgree(story, supply)

  await removeWorkloads(story)
  for (const file of [RULES, BLOCK]) project.remove(file)
  story.intent = intent
  // Only a full run compares the files with the cluster after this step.
  if (IS_FULL) await deployOrUpload(story, {})
}

async function pushSupply({ builds, stage }: Story) {
  const push = (name: string, key?: Key) => builds.push(`${stage.registry.host}/${name}`, key)
  return {
    latest: await push(`${OWN}/names:latest`, 'image-signing'),
    edge: await push(`${OWN}/names:edge`, 'image-signing'),
    version: await push(`${OWN}/names:1`, 'image-signing'),
    unsigned: await push(`${OWN}/names:2`),
    rolling: await push(`${OWN}/rolling:1`, 'image-signing'),
    operated: await push(`${OWN}/operated:1`, 'image-signing'),
    reviewed: await push('tools/reviewed:1'),
    legacy: await push('tools/legacy:1'),
    blocked: await push('upstream/legacy:2'),
  }
}

function renderRules({ stage }: Story, { operated }: Supply): object[] {
  const isOwn = `c.image.startsWith('${stage.registry.host}/${OWN}/')`
  // The operator's image is left out, because nothing pins it without default deny.
  const isOperated = `c.image.startsWith('${operated.tag}')`
  const hasDigest = `object.spec.containers.all(c, !${isOwn} || ${isOperated} || c.image.contains('@sha256:'))`
  const isEdge = "object.spec.containers.exists(c, c.image.endsWith(':edge'))"
  return [
    validatingPolicy({ name: 'no-latest' }, [forbidLatest(WHOLE_NAME), 'do not use latest']),
    // The API server sees the pinned name, so it must not evaluate this condition in our place.
    validatingPolicy({ name: 'no-edge' }, ['false', 'do not use edge'], {
      matchConditions: [{ name: 'edge', expression: isEdge }],
    }),
    // A template has no digest under `pin: pods`, so this rule is only for Pods.
    validatingPolicy({ name: 'digests' }, [hasDigest, 'name a digest'], {
      autogen: { podControllers: { controllers: [] } },
    }),
    // A pinned name fails this test, so the Pods that the rule matches need the functions.
    validatingPolicy({ name: 'versions' }, [requireVersion(WHOLE_NAME), 'name a version'], {
      matchConditions: [{ name: 'app', expression: `${APP} == 'versioned'` }],
    }),
  ]
}

function renderExceptions({ hasDefaultDeny }: Story, { reviewed, legacy }: Supply): object[] {
  const inShop = `request.namespace == '${OWN}'`
  const exempt = (name: string, policy: string, expression: string, images?: string[]) => ({
    ...exception(name, {
      policyRefs: [{ kind: 'ImageValidatingPolicy', name: policy }],
      matchConditions: [{ name: 'where', expression }],
      images,
    }),
    metadata: { name, namespace: OWN },
  })
  const ofAllImages = hasDefaultDeny ? 'default-deny' : 'signed-images'
  return [
    exempt('reviewed', ofAllImages, inShop, [reviewed.pinned.replace(':1@', '@')]),
    exempt('legacy', ofAllImages, inShop, [legacy.tag.replace(/1$/, '*')]),
    exempt('operated', 'signed-images', `${inShop} && ${APP} == 'operated'`),
  ]
}

async function deployRules(story: Story, supply: Supply): Promise<void> {
  const documents = [...renderRules(story, supply), ...renderExceptions(story, supply)]
  const print = `--print-block --output-file ${BLOCK}`
  succeeded(await story.project.run(`audit --image ${supply.blocked.pinned} ${print}`))
  story.stage.workspace.write(RULES, documents.map((each) => stringify(each)).join('---\n'))
  await deployOrUpload(story, {})
}

function describeWorkload(
  name: string,
  kind: Workload['kind'],
  image: string,
  replicas = 1,
): Workload {
  return { name, kind, image, replicas, namespace: OWN, tool: 'kubectl', restarts: 0 }
}

/** The label marks what this step has to remove. */
function render(each: Workload): KubeObject {
  const manifest = renderManifest(each)
  const labels = { step: 'names' }
  return { ...manifest, metadata: { ...manifest.metadata, labels } }
}

async function start(story: Story, ...workloads: Workload[]): Promise<void> {
  story.ask(...workloads)
  for (const each of workloads)
    await story.stage.plane.api('POST', locateKind(each.kind, OWN), render(each))
  await story.settle()
}

async function listPods({ stage }: Story, selector: string): Promise<KubeObject[]> {
  const where = `${locateKind('Pod', OWN)}?labelSelector=${encodeURIComponent(selector)}`
  return JSON.parse(await stage.plane.api('GET', where)).items
}

const listRunning = async (story: Story, app: string) =>
  (await listPods(story, `app=${app}`)).flatMap(imagesOf)

/** Returns the image that the API server would store, or the status code and the message. */
async function send({ stage }: Story, object: KubeObject): Promise<string> {
  const where = `${locateKind(object.kind, OWN)}?dryRun=All`
  const { code, text } = await stage.plane.send('POST', where, object)
  return code < 300 ? imagesOf(JSON.parse(text)).join() : `${code} ${JSON.parse(text).message}`
}

const tryPod = (story: Story, image: string, app = 'tried') =>
  send(story, pod(image, { name: app, labels: { app } }))

/** Returns the answers for a Pod and for a Deployment. */
const tryBoth = async (story: Story, image: string) => [
  await tryPod(story, image),
  await send(story, workload('Deployment', image, { name: 'tried' })),
]

/** The functions are new, so the first Pod asks the registry, unless its template has the digest. */
async function expectOneResolution(story: Story, rolling: Workload): Promise<void> {
  const { functions } = story.stage
  const earlier = functions.calls.length
  await story.replacePods([rolling])
  const calls = functions.calls
    .slice(earlier)
    .filter(({ request }) => request?.object?.metadata.labels?.app === rolling.name)
  const listAsking = () => calls.map((call) => functions.decisionOf(call)?.calls.registry !== 0)
  await expect
    .poll(() => listAsking().filter(Boolean), { message: 'the calls that ask the registry' })
    .toHaveLength(story.pin === 'pods' ? 1 : 0)
}

/** The functions and the digest map still know the tag's previous build. */
async function expectNewBuild(story: Story, rolling: Workload): Promise<void> {
  const { pinned } = await story.builds.push(rolling.image, 'image-signing')
  // A pinned template keeps its digest, so there the rollout is that of a new Deployment.
  const next = story.pin === 'pods' ? rolling : { ...rolling, name: 'rolling-next' }
  const job = describeWorkload('rolling-job', 'Job', rolling.image)
  if (next === rolling) {
    story.ask(rolling)
    succeeded(await story.stage.plane.kubectl(`rollout restart -n ${OWN} deployment/rolling`))
    await start(story, job)
  } else await start(story, job, next)
  expect.soft(await listRunning(story, job.name), 'the Job').toEqual([pinned])
  await expect.poll(() => listRunning(story, next.name)).toEqual([pinned, pinned, pinned])
}

async function expectRulesSeeTags(story: Story, { latest, edge, version }: Supply): Promise<void> {
  for (const { tag } of [latest, edge]) {
    const banned = deniedWith(`Policy no-${tag.split(':').at(-1)} failed`)
    expect.soft(await tryBoth(story, tag), tag).toEqual([banned, banned])
  }
  expect.soft(await tryPod(story, version.tag), 'a signed version').toBe(version.pinned)
  expect.soft(await tryPod(story, version.tag, 'versioned')).toBe(version.pinned)

  const versioned = describeWorkload('versioned', 'Deployment', version.tag)
  if (story.pin === 'workloads') {
    expect
      .soft(await send(story, render(versioned)), 'a template whose Pods would break the rule')
      .toEqual(deniedWith('Policy versions failed.*the workload is pinned'))
    return
  }
  await start(story, versioned)
  expect.soft(await listRunning(story, versioned.name)).toEqual([version.pinned])
}

async function expectExceptionsPin(story: Story, supply: Supply): Promise<void> {
  const { reviewed, operated, unsigned } = supply
  expect
    .soft(await tryBoth(story, reviewed.tag), 'a tag that points to an exempt digest')
    .toEqual([reviewed.pinned, story.pin === 'pods' ? reviewed.tag : reviewed.pinned])
  await story.builds.push(reviewed.tag)
  const denied = deniedWith(story.hasDefaultDeny ? 'Policy default-deny failed' : NOT_SIGNED)
  expect.soft(await tryBoth(story, reviewed.tag), 'that tag, moved').toEqual([denied, denied])

  await start(story, describeWorkload('operated', 'Database', operated.tag))
  expect
    .soft(await listRunning(story, 'operated'), "the operator's Pod")
    .toEqual([story.hasDefaultDeny ? operated.pinned : operated.tag])
  if (story.hasDefaultDeny)
    expect.soft(await tryPod(story, unsigned.tag, 'operated'), 'an unsigned one').toEqual(denied)
}

/** The block knows only the repository `upstream/legacy`. */
async function expectBlockHolds(story: Story, { legacy, blocked }: Supply): Promise<void> {
  const copy = legacy.tag.replace(/1$/, '2')
  await story.builds.setTag({ ...blocked, tag: copy })
  const denied = deniedWith('blocked, so use another release')
  expect.soft(await tryBoth(story, copy), 'a blocked build').toEqual([denied, denied])
  expect.soft(await tryBoth(story, legacy.tag), 'a good one').toEqual([legacy.tag, legacy.tag])
}

async function expectRetryWithoutMutate(story: Story, supply: Supply): Promise<void> {
  const { workspace, functions, plane, neighbours } = story.stage
  const { version, unsigned } = supply
  async function expectRetry(state: string): Promise<void> {
    const retry = expect.stringMatching(/^503 .*the mutate function is busy or down/)
    for (const { tag } of [version, unsigned])
      expect.soft(await tryPod(story, tag), `${tag} while mutate is ${state}`).toEqual(retry)
    expect.soft(await tryPod(story, version.pinned), state).toBe(version.pinned)
  }

  const { deployment } = await readDeployment(path.join(workspace.folder, 'countersign.yaml'))
  const mutate = createBusyMutate(deployment, 'has no memory for the body')
  await functions.while({ mutate }, () => expectRetry('busy'))

  const stored = JSON.parse(succeeded(await plane.kubectl(`get ${MUTATE} -o json`)).stdout)
  succeeded(await plane.kubectl(`delete ${MUTATE}`))
  await neighbours.inForce()
  await expectRetry('missing')
  const { uid: _, resourceVersion: __, ...metadata } = stored.metadata
  succeeded(await plane.kubectl('create -f -', { ...stored, metadata }))
  await neighbours.inForce()
}

async function expectDebugging(story: Story, { version, unsigned }: Supply): Promise<void> {
  const readTarget = async () => (await listPods(story, 'app=rolling'))[0]!
  const line = `debug -n ${OWN} ${(await readTarget()).metadata.name} --profile=baseline --image=`
  expect
    .soft((await story.stage.plane.kubectl(line + unsigned.tag)).stderr)
    .toMatch(/not (signed|verified)/)
  succeeded(await story.stage.plane.kubectl(line + version.tag))
  expect.soft(imagesOf(await readTarget()).slice(1)).toEqual([version.pinned])
}

/** Neither the ban nor the rule that requires a digest makes a listed Pod need the functions. */
async function expectComingBack(story: Story): Promise<void> {
  const blocked = usesMap(story) ? [] : await listTagged(story)
  const restarted = story.pick('api', 'mailer', 'report', 'ingress')
  await story.stage.functions.while(DOWN, async () => {
    expect(await listRefused(story), 'what an outage stops').toEqual(sortNames(blocked))
    await story.replacePods(restarted.filter((each) => !blocked.includes(each)))
  })
}

/** The audit finds that every workload can restart, and the scan refuses the Deployments that the cluster refuses. */
async function expectCommandsAgree(story: Story, supply: Supply): Promise<void> {
  const { project } = story
  const findings = (await project.audit()).clusters[0]!.workloads.flatMap((each) => each.findings)
  // A Pod from before Countersign runs without a digest, which its replacement gets.
  const others = findings.filter(({ type, policy }) => type !== 'fail' || policy !== 'digests')
  expect.soft(others, 'the audit').toEqual([])
  const { latest, edge, version, reviewed, legacy } = supply
  const items = Object.entries({ latest, edge, versioned: version, reviewed, legacy }).map(
    ([name, { tag }]) => render(describeWorkload(name, 'Deployment', tag)),
  )
  project.write('scanned.yaml', { apiVersion: 'v1', kind: 'List', items })
  const { stdout } = await project.run('scan scanned.yaml --verify-images -o json')
  const objects: { name: string; verdict: string }[] = JSON.parse(stdout).objects
  const versioned = story.pin === 'pods' ? 'pass' : 'fail'
  expect
    .soft(Object.fromEntries(objects.map(({ name, verdict }) => [name, verdict])), stdout)
    .toEqual({ latest: 'fail', edge: 'fail', versioned, reviewed: 'fail', legacy: 'pass' })
}

async function removeWorkloads(story: Story): Promise<void> {
  const line = `delete -n ${OWN} deployments,jobs,databases --selector step=names`
  succeeded(await story.stage.plane.kubectl(line))
  const selector = 'app in (rolling, rolling-next, rolling-job, versioned, operated)'
  await expect.poll(() => listPods(story, selector)).toEqual([])
}
