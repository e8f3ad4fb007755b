import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { setAction } from '../default-deny/vendors.ts'
import { expectStop } from '../deploying.ts'
import { listLasting, sortNames, tryNextPods } from '../invariants.ts'
import {
  applyNameRules,
  findRefusal,
  NO_LATEST,
  nameOwnLatest,
  removeNameRules,
  VERSION_TAG,
  WHOLE_NAME,
  WITHOUT_DIGEST,
} from '../name-rules.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { OWN, VENDORS } from '../workloads.ts'

// The cluster has rules about an image's name from before Countersign, and they meet its digests.

/** The workloads whose Pods get a digest once the company's policy denies. */
const listOwn = (story: Story) =>
  sortNames(listLasting(story).filter(({ namespace }) => namespace === OWN))

export async function addNameRules(story: Story): Promise<void> {
  await story.builds.push(nameOwnLatest(story), 'image-signing')
  await applyNameRules(story, WHOLE_NAME)
}

/** The trial leaves both rules as they were. The what-if and `deploy` then warn of `Deny`, and the team follows the advice. */
export async function foretellDigests(story: Story): Promise<void> {
  const { project, stage } = story
  expect((await tryNextPods(story)).refused, 'the workloads that the trial stops').toEqual([])
  expect(await findRefusal(story, nameOwnLatest(story), VENDORS)).toContain(NO_LATEST)

  const onTrial = project.read(POLICY)
  setAction(story, POLICY, 'Deny')
  project.edit(POLICY, (policy) =>
    policy.setIn(['spec', 'matchImageReferences', 0, 'glob'], `${stage.registry.host}/${OWN}/*`),
  )
  await expectStop(story, listOwn(story))
  const whatIf = await story.whatIf()
  expect.soft([whatIf.exitCode, listStoppedBy(VERSION_TAG, whatIf)]).toEqual([1, listOwn(story)])

  stage.workspace.write(POLICY, onTrial)
  await applyNameRules(story, WITHOUT_DIGEST)
}

/** The workloads of which an audit says that a digest makes this rule refuse their next Pod. */
function listStoppedBy(rule: string, { clusters }: AuditReport): string[] {
  return sortNames(
    clusters[0]!.workloads.filter(({ findings }) =>
      findings.some(
        ({ type, policy = '', message }) =>
          type === 'cannot-restart' &&
          `${policy} ${message}`.includes(rule) &&
          message.includes(DIGEST_SAYS.added),
      ),
    ),
  )
}

/** The rules that ignore a digest hold under `Deny`. In their old form, they do what was foretold. */
export async function meetDigests(story: Story): Promise<void> {
  const tryLatest = () => findRefusal(story, nameOwnLatest(story), VENDORS)
  expect((await tryNextPods(story)).refused, 'stopped by the new rules').toEqual([])
  expect(await tryLatest()).toContain(NO_LATEST)

  await applyNameRules(story, WHOLE_NAME)
  const { refused } = await tryNextPods(story)
  expect(refused, 'stopped by the old rules').toEqual(listOwn(story))
  expect(listStoppedBy(VERSION_TAG, await story.project.audit()), 'the audit').toEqual(refused)
  expect(await tryLatest(), 'the old ban of latest').toBe('admitted')
  await removeNameRules(story)
}
