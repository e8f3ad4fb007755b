import { expect } from 'vitest'
import { readBlocks } from '../../guide.ts'
import { succeeded } from '../../workspace.ts'
import { deployInFullRun, deployOrUpload } from '../deploying.ts'
import { expectTemplatesUntouched, removeMap, usesMap } from '../digest-map.ts'
import { listBlocked, sortNames } from '../invariants.ts'
import { listTagged, surviveOutage } from '../outages.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import type { Tool } from '../tools/tool.ts'
import { OWN } from '../workloads.ts'
import { expectCleanWhatIf, VENDOR_EXCEPTION } from './arriving.ts'
import { restart } from './releasing.ts'

/**
 * Terraform's two, those of the custom controller, and two whose templates nobody changes. Each has
 * the audit's reason why it would not come back in an outage.
 */
const KEEP_THEIR_TAGS = {
  billing: 'pin-pods',
  checkout: 'tag',
  export: 'tag',
  ledger: 'pin-pods',
  'node-cache': 'tag',
  payments: 'tag',
}

/** Follows "Turn it on" in the guide to outages. */
export async function turnListOn(story: Story): Promise<void> {
  const { project, stage } = story
  const [add, ...rest] = readBlocks('outage.md', 'Turn it on', 'sh')[0].trim().split('\n')
  expect(rest).toEqual(['npm run deploy', 'countersign sync'].slice(0, rest.length))
  const { stdout } = succeeded(await stage.project.shell(`exec 2>&1\n${add}`))
  expect.soft(stdout).not.toContain('pin: workloads')
  if (!usesMap(story)) await removeMap(story)
  await deployInFullRun(story, { hasList: true })
  const blocked = usesMap(story) ? [] : await listTagged(story)
  expect.soft(listBlocked(await project.audit())).toEqual(sortNames(blocked))
  if (usesMap(story)) return expectTemplatesUntouched(story)
  const status = await project.run('status -o json')
  expect.soft(status).toMatchObject({ code: 1, stdout: expect.stringContaining('-unpinned"') })
}

/** A change of the template that would restart the Pods anyway also pins its old tags. */
export async function pinByRestarting(story: Story): Promise<void> {
  const { tools, project } = story
  // Where the catalog was pinned before its tag moved, each apply says so.
  await restart(story, /^Warning: tag \S+\/catalog:1 has moved.*\n/)
  const cronJobs = story.pick('report', 'cleanup', 'backup')
  const [catalog, mailer, auth] = story.pick('catalog', 'mailer', 'auth')
  for (const each of [...cronJobs, catalog!]) each.restarts++
  story.ask(catalog!, mailer!, auth!)
  succeeded(await tools.gitops.apply())
  succeeded(await tools.kubectl.apply())
  succeeded(await tools.kubectl.restart([mailer!, auth!]))
  await story.settle()
  await project.refresh()
  expect(sortNames(await listTagged(story))).toEqual(Object.keys(KEEP_THEIR_TAGS))
  // The new annotation could change what its injector adds, so the audit asks for another run.
  const { blocked } = (await project.audit()).clusters[0]!.replacements!
  expect(blocked.filter(({ reason }) => reason === 'unknown-injector')).toMatchObject([
    { workloads: [{ name: 'report' }] },
  ])
  await story.replacePods(story.pick('report'))
}

/** The injectors add other tags from now on, and no refresh has seen those. */
export async function upgradeInjectors({ builds, injected }: Story): Promise<void> {
  for (const name of ['mesh', 'agent'] as const) {
    const tag = injected[name].replace(/\d+$/, (version) => String(Number(version) + 1))
    injected[name] = (await builds.push(tag)).tag
  }
}

/** After the incidents, the team denies again, but only on its own registry. */
export async function denyOwnRegistryAgain(story: Story): Promise<void> {
  const covered = `${story.stage.registry.host}/${OWN}/`
  if (story.intent?.exempt !== undefined) story.project.remove(VENDOR_EXCEPTION)
  story.project.edit(POLICY, (policy) => {
    policy.setIn(['spec', 'validationActions'], ['Deny'])
    policy.setIn(['spec', 'matchImageReferences', 0, 'glob'], `${covered}*`)
  })
  await expectCleanWhatIf(story)
  await deployOrUpload(story, { denies: true, covered, exempt: undefined })
}

/** Each workload that the audit names gets what the audit advises, and then all of them come back. */
export async function followAdvice(story: Story): Promise<void> {
  const { project, builds, tools } = story
  const { blocked } = (await project.audit()).clusters[0]!.replacements!
  const advised = blocked.flatMap(({ reason, fix, workloads }) =>
    workloads.map(({ name }) => ({ each: story.find(name), reason, fix })),
  )
  expect(advised.map(({ each, reason }) => [each.name, reason]).sort()).toEqual(
    Object.entries(KEEP_THEIR_TAGS),
  )
  const edited = new Set<Tool>()
  for (const { each, fix } of advised) {
    story.ask(each)
    if (fix.includes('kubectl rollout restart') && each.tool !== 'terraform') {
      const line = `rollout restart -n ${each.namespace} ${each.kind}/${each.name}`
      succeeded(await story.stage.plane.kubectl(line))
    } else {
      each.image = builds.find(each.image).pinned
      edited.add(tools[each.tool])
    }
  }
  await Promise.all([...edited].map(async (tool) => succeeded(await tool.apply())))
  await story.settle()
  await project.refresh()
  expect(await listTagged(story)).toEqual([])
  await surviveOutage(story, 'the functions are down')
}
