import { expect } from 'vitest'
import { parse } from 'yaml'
import { commitGood, listRunbookSteps, TO_POLICIES } from '../../going-back.ts'
import { readBlocks } from '../../guide.ts'
import { imagesOf } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { deploy, deployOrUpload, expectStop } from '../deploying.ts'
import { listFailing, sortNames, tryNextPod } from '../invariants.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { locateKind, VENDORS } from '../workloads.ts'
import { runsVendorImage, VENDOR_EXCEPTION } from './arriving.ts'

const URGENT_EXCEPTION = 'policies/urgent.yaml'

/** Follows "A registry is down" in the runbook for one urgent workload. Until then, the project was good. */
export async function exemptDuringOutage(story: Story): Promise<void> {
  const { project, stage } = story
  const [urgent, other] = [story.find('api'), story.find('mailer')]
  succeeded(await stage.project.shell(commitGood('policies')))
  await stage.registry.while(503, async () => {
    // The outage has lasted longer than the functions remember a signature.
    await project.recycle()
    expect((await tryNextPod(story, urgent)).refusal).toContain(stage.registry.host)

    const exception = parse(readBlocks('exceptions.md', 'Write the exception', 'yaml')[0])
    exception.metadata.name = 'urgent'
    exception.spec.images = imagesOf(await story.read(urgent))
    exception.spec.expiresAt = new Date(Date.now() + 86_400_000).toISOString()
    project.write(URGENT_EXCEPTION, exception)
    await deploy(story, {})

    expect((await tryNextPod(story, urgent)).refusal).toBeUndefined()
    expect((await tryNextPod(story, other)).refusal).toContain(stage.registry.host)
  })
  await project.recycle()
}

/** Somebody cleans up the exceptions, deletes that of the vendors too, and forces the deployment. */
export async function denyTooMuch(story: Story): Promise<void> {
  for (const name of [URGENT_EXCEPTION, VENDOR_EXCEPTION]) story.project.remove(name)
  const whatIf = await story.whatIf()
  expect(whatIf.exitCode).toBe(1)
  story.forecasts.push({ source: 'the what-if', failing: listFailing(whatIf) })
  const denied = sortNames(story.workloads.filter(runsVendorImage))
  await expectStop(story, denied)
  await deployOrUpload(story, { exempt: undefined }, denied)
}

/** Follows "A policy denies too much" in the runbook, after a workload has lost its Pod. */
export async function goBackToAudit(story: Story): Promise<void> {
  const { plane } = story.stage
  await plane.send('DELETE', `${locateKind('Pod', VENDORS)}?labelSelector=app=ingress`)
  await expect
    .poll(() => plane.api('GET', `/api/v1/namespaces/${VENDORS}/events?fieldSelector=type=Warning`))
    .toContain('not signed by the key')

  story.project.edit(POLICY, (policy) => policy.setIn(['spec', 'validationActions'], ['Audit']))
  story.ask(story.find('ingress'))
  await deploy(story, { denies: false })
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
