import { expect } from 'vitest'
import { imagesOf, OUTCOMES, SEAL } from '../../objects.ts'
import { type Result, succeeded } from '../../workspace.ts'
import type { Build } from '../builds.ts'
import { NOT_SIGNED } from '../project.ts'
import type { Story } from '../story.ts'
import { nameMigration } from '../tools/helm.ts'
import { markFiles } from '../tools/tool.ts'
import { locateKind, OWN, type ToolName, type Workload } from '../workloads.ts'

/** The workloads that each tool releases. */
const RELEASED: Record<ToolName, string[]> = {
  helm3: ['admin'],
  helm4: ['web'],
  terraform: ['billing', 'ledger', 'seed'],
  gitops: ['cart', 'search', 'checkout', 'cleanup'],
  kubectl: ['api'],
}

/** This workload keeps its tag, which moves to each new build. The others get a tag for each build. */
const hasMovingTag = ({ name }: Workload) => name === 'web'
const isHelm = ({ tool }: Workload) => tool === 'helm3' || tool === 'helm4'

/** Lets all teams work at the same time, each with its tool. */
async function withEachTool(
  story: Story,
  work: (tool: ToolName, workloads: Workload[]) => Promise<void>,
): Promise<void> {
  const results = await Promise.allSettled(
    Object.entries(RELEASED).map(([tool, names]) => work(tool as ToolName, story.pick(...names))),
  )
  for (const result of results) if (result.status === 'rejected') throw result.reason
}

/** Pushes a build for each released workload. The functions keep a tag for seconds for the Pods of one owner, so they start anew as if time had passed. */
async function pushBuilds(story: Story, version: string, isSigned: boolean) {
  const pushed = new Map<Workload, Build>()
  for (const each of story.pick(...Object.values(RELEASED).flat())) {
    const tag = hasMovingTag(each)
      ? story.builds.find(each.image).tag
      : each.image.replace(/[^:]+$/, version)
    pushed.set(each, await story.builds.push(tag, isSigned ? 'image-signing' : undefined))
  }
  await story.project.recycle()
  return pushed
}

function writeTags(workloads: readonly Workload[], builds: Map<Workload, Build>): void {
  for (const each of workloads) {
    each.image = builds.get(each)!.tag
    if (hasMovingTag(each)) each.restarts++
  }
}

/** Expects that a tool has succeeded, and that its user has seen no warning. */
function expectQuiet(tool: ToolName, result: Result): void {
  expect(succeeded(result).stderr, `what ${tool} warns of`).toBe('')
}

/** Expects that the Pods which this step has started run one build, and that the template is as the way of pinning says. */
async function expectRunning(story: Story, each: Workload, build: Build): Promise<void> {
  expect(story.listStarted(each.name), `what ${each.name} runs`).toEqual([build])
  const stored = await story.read(each)
  const annotations = [SEAL, OUTCOMES].filter((key) => stored.metadata.annotations?.[key])
  expect({ images: imagesOf(stored), annotations }, `the stored ${each.name}`).toEqual(
    isPinned(story, each)
      ? { images: [build.pinned], annotations: [SEAL, OUTCOMES] }
      : { images: [each.image], annotations: [] },
  )
  expect(JSON.stringify(stored.spec)).not.toContain(SEAL)
}

/** Terraform's workloads choose `pods` by the annotation, and the policy does not match a Rollout. */
function isPinned({ pin }: Story, { tool, kind }: Workload): boolean {
  return pin === 'workloads' && tool !== 'terraform' && kind !== 'Rollout'
}

/** Notes that a change of these templates replaces their Pods. A CronJob is started once by hand. */
async function rollOut(story: Story, workloads: readonly Workload[]): Promise<void> {
  story.ask(...workloads.filter(({ kind }) => kind !== 'CronJob'))
  await story.replacePods(workloads.filter(({ kind }) => kind === 'CronJob'))
}

/** The moving tag stays unsigned after this step, which under `pin: pods` blocks the new Pods of its workload. */
export async function releaseUnsigned(story: Story): Promise<void> {
  const web = story.find('web')
  story.firstBuilds.set(web, story.builds.find(web.image))
  const builds = await pushBuilds(story, 'unsigned', false)
  await withEachTool(story, async (tool, all) => {
    // Terraform would delete the finished Job before it learns that the new one is refused. A
    // Rollout is no kind that the policy matches, so only its Pods would be.
    const workloads = all.filter(({ kind }) => kind !== 'Job' && kind !== 'Rollout')
    const revert = markFiles(workloads)
    writeTags(workloads, builds)
    const { code, stderr } = await story.tools[tool].apply()
    revert()
    expect(code, `${tool}: ${stderr}`).toBe(1)
    for (const each of workloads)
      expect(stderr.replace(/\s+/g, ' '), tool).toContain(`${NOT_SIGNED}: ${builds.get(each)!.tag}`)
    if (tool === 'gitops') succeeded(await story.tools.gitops.apply())
  })
}

export async function release(story: Story): Promise<void> {
  for (const each of story.workloads.filter((each) => !hasMovingTag(each)))
    story.firstBuilds.set(each, story.builds.find(each.image))
  const builds = await pushBuilds(story, '2', true)
  await withEachTool(story, async (tool, workloads) => {
    story.rollbacks.set(tool, await story.tools[tool].mark(workloads))
    writeTags(workloads, builds)
    // The page on pinning says to put the digest of a moving tag into the values.
    for (const each of workloads.filter(hasMovingTag))
      if (story.pin === 'workloads') each.image = builds.get(each)!.pinned
    expectQuiet(tool, await story.tools[tool].apply())
  })
  await rollOut(story, [...builds.keys()])
  for (const [each, build] of builds) {
    await expectRunning(story, each, build)
    if (!isHelm(each)) continue
    story.askForMigration(each)
    expect(story.listStarted(nameMigration(each))).toEqual([build])
  }
}

/** `allowed` matches a warning that an earlier step has given cause for. */
export async function restart(story: Story, allowed = /^$/): Promise<void> {
  const restarted: Workload[] = []
  await withEachTool(story, async (tool, all) => {
    const workloads = all.filter(({ kind }) => kind !== 'Job' && kind !== 'CronJob')
    restarted.push(...workloads)
    const result = await story.tools[tool].restart(workloads)
    expectQuiet(tool, { ...result, stderr: result.stderr.replace(allowed, '') })
  })
  for (const each of restarted.filter(isHelm)) story.askForMigration(each)
  await rollOut(story, restarted)
  for (const each of restarted) await expectRunning(story, each, story.builds.find(each.image))
}

/** The moving tag is put back first, since nothing else tells its earlier build. */
export async function rollBack(story: Story): Promise<void> {
  await story.builds.setTag(story.firstBuilds.get(story.find('web'))!)
  await story.project.recycle()
  const rolledBack: Workload[] = []
  await withEachTool(story, async (tool, workloads) => {
    rolledBack.push(...workloads)
    const result = await story.rollbacks.get(tool)!()
    // kubectl itself warns that an undo leaves its record of the last apply as it is.
    expectQuiet(tool, { ...result, stderr: result.stderr.replace(/^Warning: resource .*\n/, '') })
  })
  await rollOut(story, rolledBack)
  for (const each of rolledBack) await expectRunning(story, each, story.firstBuilds.get(each)!)
  const sets = await story.stage.plane.api(
    'GET',
    `${locateKind('ReplicaSet', OWN)}?labelSelector=app=api`,
  )
  // The first build, the release and the restart have one each. The first one's template is older
  // than Countersign and has no digest, so a pinned workload cannot go back to that ReplicaSet.
  expect(JSON.parse(sets).items).toHaveLength(story.pin === 'pods' ? 3 : 4)
}

/**
 * The mesh's own Deployment is upgraded, and its injector adds another image from then on. A tag
 * has moved without a release meanwhile, and only a Pod of an unpinned workload follows it.
 */
export async function upgradeMesh(story: Story): Promise<void> {
  const { builds, injected } = story
  const control = story.find('mesh-control')
  control.image = (await builds.push(control.image.replace(/1$/, '2'))).tag
  const proxy = await builds.push(injected.mesh.replace(/1$/, '2'))
  expectQuiet('gitops', await story.tools.gitops.apply())
  await rollOut(story, [control])
  injected.mesh = proxy.tag
  const catalog = story.find('catalog')
  const [before, moved] = [
    builds.find(catalog.image),
    await builds.push(catalog.image, 'image-signing'),
  ]
  await story.project.recycle()

  const meshed = story.workloads.filter((each) => each.injected === 'mesh')
  await story.replacePods(meshed)
  for (const { name } of meshed) expect(story.listStarted(name, 'mesh'), name).toEqual([proxy])
  await expectRunning(story, catalog, isPinned(story, catalog) ? before : moved)
  if (isPinned(story, catalog)) await keepUntaggedDigest(story, before)
}

/** The audit warns that a lifecycle rule may delete a pinned digest whose tag has moved, and advises another tag. */
async function keepUntaggedDigest(
  { project, builds }: Story,
  { tag, digest }: Build,
): Promise<void> {
  const { clusters } = await project.audit()
  expect(clusters[0]!.workloads.flatMap(({ warnings = [] }) => warnings)).toMatchObject([
    { type: 'untagged-digest', images: [{ digest }] },
  ])
  await builds.setTag({ tag: tag.replace(/[^:]+$/, 'keep'), digest })
}
