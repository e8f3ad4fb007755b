import { expect } from 'vitest'
import { stringify } from 'yaml'
import { imagesOf, type KubeObject, ownedBy, pod, workload } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { deployOrUpload } from '../deploying.ts'
import { tryNextPods } from '../invariants.ts'
import { listRefused } from '../outages.ts'
import { DOWN, type Story } from '../story.ts'
import {
  APPROVALS,
  CASES,
  type Case,
  NOT_APPROVED,
  nameFolder,
  nameTag,
  renderApprovalPolicy,
  renderUpkeepPolicies,
} from '../teams.ts'
import { locateKind } from '../workloads.ts'

const FILE = 'policies/teams.yaml'
const BREAK_GLASS = 'countersign.dev/break-glass'
const NAMESPACES = [...new Set(Object.values(CASES).map(([namespace]) => namespace))]

const deniedWith = (text: string) => expect.stringMatching(new RegExp(`^403 .*${text}`))
/** The API server shows whichever denial comes first: that of the policy, or that of default deny. */
const LACKS_APPROVAL = deniedWith(`(${NOT_APPROVED}|policy ${APPROVALS} fails)`)
const UNANSWERED = expect.stringMatching(/^500 .*failed calling webhook/)

const namePinned = (story: Story, name: Case) => story.builds.find(nameTag(story, name)).pinned

/** Deploys the teams' policies to a cluster with the verified list. Afterwards the project's files are as before. */
export async function hostTeams(story: Story): Promise<void> {
  const { project, stage, intent } = story
  const config = project.read('countersign.yaml')
  project.edit('countersign.yaml', (each) => {
    // The teams' exceptions are all in this namespace.
    const { namespaces, clusterWide = [] } = each.toJS().exceptions ?? {}
    if (namespaces) each.addIn(['exceptions', 'namespaces'], 'default')
    each.setIn(['exceptions', 'clusterWide'], [...clusterWide, 'default'])
  })
  // The kubelet's record knows only the company's policy.
  story.intent = { ...intent!, exempt: [intent?.exempt ?? [], nameFolder(story)].flat() }
  await prepareTeams(story)

  // All webhooks at once would leave too little time for the twins, so there are two deployments.
  await deployApprovals(story)
  await expectOnlyApproved(story)
  await deployUpkeep(story)
  await expectNothingStopped(story)

  for (const namespace of NAMESPACES)
    succeeded(await stage.plane.kubectl(`delete deploy --all -n ${namespace} --cascade=foreground`))
  project.remove(FILE)
  stage.workspace.write('countersign.yaml', config)
  story.intent = intent
}

/** The later steps of the story without default deny count its policies. */
export async function hostTeamsAndLift(story: Story): Promise<void> {
  await hostTeams(story)
  await deployOrUpload(story, {})
}

/** The workloads of the team with approvals are older than its policy. */
async function prepareTeams(story: Story): Promise<void> {
  const { builds, stage } = story
  await Promise.all(NAMESPACES.map((namespace) => stage.namespace(namespace)))
  for (const name of Object.keys(CASES) as Case[]) {
    const [, , ...keys] = CASES[name]
    const build = await builds.push(nameTag(story, name))
    for (const key of keys) await builds.sign(build, key)
  }
  succeeded(await stage.plane.kubectl(`label namespace ${APPROVALS} ${BREAK_GLASS}=true`))
  await start(story, ['built', 'approved'], namePinned)
  succeeded(await stage.plane.kubectl(`label namespace ${APPROVALS} ${BREAK_GLASS}-`))
}

async function start(story: Story, names: Case[], nameImage = nameTag): Promise<void> {
  for (const name of names) {
    const deployment = workload('Deployment', nameImage(story, name), { name })
    story.asked.push(name)
    await story.stage.plane.api('POST', locateKind('Deployment', CASES[name][0]), deployment)
  }
  await story.settle()
}

function writePolicies({ stage }: Story, documents: object[]): void {
  stage.workspace.write(FILE, documents.map((each) => stringify(each)).join('---\n'))
}

async function deployApprovals(story: Story): Promise<void> {
  const bare = pod(nameTag(story, 'built'), { labels: { app: 'bare' } })
  writePolicies(story, [renderApprovalPolicy(story)])
  await story.project.upload()
  expect.soft(await send(story, 'built', bare), 'before the sync').toEqual(LACKS_APPROVAL)
  await story.project.sync()
}

async function deployUpkeep(story: Story): Promise<void> {
  writePolicies(story, renderUpkeepPolicies(story))
  await deployOrUpload(story, {})
  await start(story, ['skipped', 'exempt'])
  await story.project.refresh()
}

/** The refresh has not listed the image with one of two signatures. */
async function expectOnlyApproved(story: Story): Promise<void> {
  const [built, approved] = [namePinned(story, 'built'), namePinned(story, 'approved')]
  await expectNextPods(story, [
    ['approved', approved, approved],
    // Its own policy fails open, so only default deny can keep it out in an outage.
    ['built', LACKS_APPROVAL, story.hasDefaultDeny ? UNANSWERED : built],
  ])
}

/** Neither the refresh nor the trial stops a Pod that ran. */
async function expectNothingStopped(story: Story): Promise<void> {
  const [tag, pinned] = [nameTag(story, 'skipped'), namePinned(story, 'skipped')]
  await expectNextPods(story, [
    // Default deny needs this tag pinned, which only the functions can do.
    story.hasDefaultDeny ? ['skipped', pinned, UNANSWERED] : ['skipped', tag, tag],
    ['exempt', nameTag(story, 'exempt'), nameTag(story, 'exempt')],
  ])
}

/** Compares the next Pods of these workloads with the functions up and down. All other workloads have to get theirs. */
async function expectNextPods(story: Story, rows: [name: Case, up: unknown, down: unknown][]) {
  for (const [name, up] of rows) expect.soft(await tryReplacing(story, name), name).toEqual(up)
  expect.soft(await tryNextPods(story)).toEqual({ refused: [], warned: [] })
  await story.stage.functions.while(DOWN, async () => {
    for (const [name, , down] of rows)
      expect.soft(await tryReplacing(story, name), `${name} in an outage`).toEqual(down)
    expect.soft(await listRefused(story), 'the workloads that an outage stops').toEqual([])
  })
}

/** Returns the image that the API server would store, or the status code and the message. */
async function send(story: Story, name: Case, object: KubeObject): Promise<string> {
  const where = `${locateKind('Pod', CASES[name][0])}?dryRun=All`
  const { code, text } = await story.stage.plane.send('POST', where, object)
  return code < 300 ? imagesOf(JSON.parse(text)).join() : `${code} ${JSON.parse(text).message}`
}

/** Sends the Pod that a workload's ReplicaSet would make next. */
async function tryReplacing(story: Story, name: Case): Promise<string> {
  const sets = `${locateKind('ReplicaSet', CASES[name][0])}?labelSelector=app=${name}`
  const [set]: KubeObject[] = JSON.parse(await story.stage.plane.api('GET', sets)).items
  const owner = ownedBy({ ...set!, apiVersion: 'apps/v1', kind: 'ReplicaSet' })
  return send(story, name, pod(imagesOf(set!)[0]!, { ...set!.spec.template!.metadata, ...owner }))
}
