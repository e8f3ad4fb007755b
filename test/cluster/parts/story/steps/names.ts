import { expect } from 'vitest'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { DIGEST_SAYS } from '#test/sentences/digests.ts'
import { matching } from '../../policies.ts'
import { setAction } from '../default-deny/vendors.ts'
import { expectStop } from '../deploying.ts'
import { listLasting, sortNames, tryNextPods } from '../invariants.ts'
import {
  applyNameRules,
  findRefusal,
  forbidEnding,
  NO_LATEST,
  nameOwnLatest,
  removeNameRules,
  requireVersion,
  VERSION_TAG,
  WHOLE_NAME,
  WITHOUT_DIGEST,
} from '../name-rules.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { OWN, renderManifest, VENDORS } from '../workloads.ts'

// The cluster has rules about an image's name from before Countersign, and they meet its digests.

/** The same kinds of rule as ValidatingPolicies of the project. They see no digest that admission adds. */
const PROJECT_RULES = {
  'mailer-version': `object.metadata.?labels.app.orValue('') != 'mailer' || ${requireVersion(WHOLE_NAME)}`,
  'any-latest': forbidEnding(WHOLE_NAME),
  'api-latest': forbidEnding(WHOLE_NAME, '/api:latest'),
}

const nameFile = (policy: string) => `policies/${policy}.yaml`

/** The workloads whose Pods get a digest once the company's policy denies. */
const listOwn = (story: Story) =>
  sortNames(listLasting(story).filter(({ namespace }) => namespace === OWN))

export async function addNameRules(story: Story): Promise<void> {
  await story.builds.push(nameOwnLatest(story), 'image-signing')
  await applyNameRules(story, WHOLE_NAME)
}

/** The trial leaves both rules as they were. The commands then warn of `Deny`, and the team follows the advice. */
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
  writeProjectRules(story)
  await Promise.all([expectWhatIfFails(story), expectScanFails(story)])

  for (const name of Object.keys(PROJECT_RULES)) project.remove(nameFile(name))
  stage.workspace.write(POLICY, onTrial)
  await applyNameRules(story, WITHOUT_DIGEST)
}

function writeProjectRules({ project }: Story): void {
  for (const [name, expression] of Object.entries(PROJECT_RULES))
    project.write(nameFile(name), {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ValidatingPolicy',
      metadata: { name },
      spec: {
        validationActions: ['Deny'],
        matchConstraints: matching(['pods']),
        validations: [{ expression }],
      },
    })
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

async function expectWhatIfFails(story: Story): Promise<void> {
  const whatIf = await story.whatIf()
  expect.soft(whatIf.exitCode, 'the exit code of the what-if').toBe(1)
  expect.soft(listStoppedBy(VERSION_TAG, whatIf), 'the what-if').toEqual(listOwn(story))
  const findings = whatIf.clusters[0]!.workloads.flatMap((each) => each.findings)
  expect.soft(findings.map(({ policy }) => policy)).not.toContain('mailer-version')
}

/** The scan asks no registry, and still sees that a pinned template would hand a digest to its Pods. */
async function expectScanFails(story: Story): Promise<void> {
  const items = story.pick('api', 'mailer').map(renderManifest)
  story.project.write('scanned.yaml', { apiVersion: 'v1', kind: 'List', items })
  const { code, stdout, stderr } = await story.project.run('scan scanned.yaml -o json')
  const isPinned = story.pin === 'workloads'
  expect.soft(code, stdout + stderr).toBe(isPinned ? 1 : 2)
  const objects: { name: string; verdict: string }[] = JSON.parse(stdout).objects
  const failing = objects.filter(({ verdict }) => verdict === 'fail')
  expect.soft(sortNames(failing), stdout).toEqual(isPinned ? ['mailer'] : [])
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
