import { describeOneSidedPolicies } from '#cli/common/copies.ts'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode } from '#cli/common/io.ts'
import { prepareImagePolicies } from '#cli/common/matching.ts'
import { loadPolicyFolder } from '#cli/common/policy-folder/load.ts'
import { getResult } from '#cli/common/printed-policy/conditions.ts'
import { listMatchingSigners, readProject } from '#cli/common/printed-policy/project.ts'
import { planText } from '#cli/files/edit.ts'
import { readText } from '#cli/files/read.ts'
import { writeWhole } from '#cli/files/write.ts'
import { coversImage, listWiderGlobs } from '#shared/policy/analysis/glob-coverage.ts'
import { addOtherNames } from '#shared/policy/analysis/other-names.ts'
import { verifiesAnything } from '#shared/policy/analysis/signers.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import type { ImageReport } from '../report.ts'
import { printOnStderr } from '../text.ts'
import { addImages } from './add-images.ts'
import { addSigner, findSigner } from './add-signer.ts'
import { changeLine, type Note, printNotes, Refusal } from './advice.ts'
import type { Edited } from './edit.ts'
import { isInline, listAccepting, loadPolicy, tryAttestors } from './evaluate.ts'
import { type Form, readForm } from './form.ts'
import { describePolicy, describeSigner } from './notes.ts'
import { describeOpenAttestors } from './open-attestors.ts'
import { quoteGlobs, refuseSecondPolicy, TARGET_FLAGS } from './other-policies.ts'
import {
  describeMissingId,
  listVerified,
  refuseMissingId,
  refuseNewOwner,
  refuseTwoOwners,
} from './owner.ts'
import { getOwnGlob, type Task } from './task.ts'
import { pin, type Trusted } from './trusted.ts'
import { tryPolicy } from './try.ts'

/**
 * `verify --add-to`: adds the line's signer or its images to a policy of the file. A line without a
 * signer means the one that has signed the image, among those of the file.
 */
export async function addToFile(
  file: string,
  trusted: Trusted | undefined,
  given: Task,
): Promise<ExitCode> {
  const { reference, options, run } = given
  const { text } = await readText(file, 'POLICY_INVALID')
  const { policies } = await loadPolicyFolder(file, run.settings.projectPolicies, () => undefined)
  // A scan's policy can be given another signer too.
  const verifying = policies.filter(verifiesAnything)
  const signers = await prepareImagePolicies(verifying)
  if (signers.length === 0) throw new Refusal('it has no cluster-wide policy that names a signer')
  const matching = listMatchingSigners({ ...given.project, signers }, reference.text)
  const candidates = matching.length > 0 ? matching : signers.map(({ policy }) => policy)
  const report = await tryAttestors(
    candidates,
    trusted?.pinned ?? reference,
    run,
    trusted && isInline,
  )
  const having = candidates.filter((each) => listAccepting(report, each, trusted?.seen).length > 0)
  if (!trusted && having.length === 0) return reportUnverified(file, report, given)
  const seen = trusted ? [trusted.seen] : listVerified(report)
  refuseTwoOwners(seen)
  refuseNewOwner(candidates, seen)
  // A policy without the owner's number cannot tell, but another of the file or the project may.
  refuseNewOwner(
    [...signers, ...given.project.signers].map(({ policy }) => policy),
    seen,
  )
  const form = chooseForm(matching, having, given)
  const whole = await withFile(policies, given)
  const task = omitPolicy(form.policy, whole)
  const accepting = listAccepting(report, form.policy, trusted?.seen)
  const pinned = trusted?.pinned ?? pin(reference, report)
  const names = trusted ? findSigner(form, trusted, accepting, task) : accepting
  const wanted = options.images ? task.globs : addOtherNames(form.globs, task.project.copies)
  const more = listWiderGlobs(wanted, form.globs)
  const save = async (edited: Edited, describe: (policy: CompiledPolicy) => Note[]) => {
    const { policy, notes } = await loadPolicy(edited.document, run)
    const warnings = await tryPolicy(policy, pinned, whole)
    const { policies: others, copies } = task.project
    const oneSided = await describeOneSidedPolicies([...others, policy], copies, reference.text)
    refuseInterrupted(run.io.signal)
    await writeWhole([await planText({ file, text }, edited.file)])
    printNotes(
      [...notes, ...describe(policy), ...oneSided, ...warnings, ...describePolicy(policy, task)],
      run,
    )
  }
  if (trusted && names.length === 0 && matching.length > 0) {
    refuseMissingId(form.policy, trusted.seen)
    await save(addSigner(text, form, trusted, task), (policy) => [
      `policy ${policy.name} in ${file} now also trusts ${trusted.seen.signer}`,
      ...describeOldTerms(form, more),
      ...describeSigner(policy, trusted, task),
    ])
  } else if (more.length > 0) {
    const forMore = { ...task, globs: more }
    await refuseSecondPolicy(forMore, { pinned })
    await save(addImages(text, form, { names, trusted, seen }, forMore), (policy) => [
      policy.name === form.policy.name
        ? `policy ${policy.name} in ${file} now also covers ${quoteGlobs(more)}`
        : `policy ${form.policy.name} trusts others than this signer, so ${file} has a new policy ${policy.name} for ${quoteGlobs(more)}`,
      ...(trusted ? describeSigner(policy, trusted, task) : []),
    ])
  } else {
    const warnings = await tryPolicy(form.policy, pinned, whole)
    const unchanged = `policy ${form.policy.name} already trusts this signer for ${quoteGlobs(form.globs)}, so ${file} is not changed`
    printNotes([unchanged, ...warnings], run)
  }
  printNotes([...describeOpenAttestors(form, seen), ...describeMissingId(form.policy, seen)], run)
  return 0
}

/** What a new signer means for the rest of the policy. `more` has the globs that it did not get. */
function describeOldTerms({ globs, conditions }: Form, more: readonly string[]): string[] {
  const notes = []
  if (more.length > 0)
    notes.push(
      `it still covers only ${quoteGlobs(globs)}, so that its other signers gain no images`,
    )
  if (conditions.some(getResult))
    notes.push(
      "an image that passes by this signer no longer needs the earlier signer's verdict, and passes even if that has failed",
    )
  return notes
}

function reportUnverified(file: string, report: ImageReport, { run }: Task): ExitCode {
  printOnStderr(run.io, report)
  run.warn(`${file} is not changed, because none of its signers verifies the image`)
  return 1
}

/** Takes the policy that matches the image, or else one that has its signer. Throws `Refusal`. */
function chooseForm(
  matching: readonly CompiledPolicy[],
  having: readonly CompiledPolicy[],
  { reference, globs, options, run }: Task,
): Form {
  if (matching.length > 1) {
    throw new Refusal(
      `its policies ${matching.map(({ name }) => name).join(' and ')} all match the image. Move the one that should change into a file of its own`,
    )
  }
  // One with fewer signers is more likely to need no more than a glob.
  const byFitness = having.toSorted((a, b) => a.attestors.length - b.attestors.length)
  const policy =
    matching[0] ?? byFitness.find((each) => typeof readForm(each) !== 'string') ?? having[0]
  if (policy === undefined) {
    throw new Refusal(
      'none of its policies matches the image or accepts its signature. Print a new policy:',
      changeLine(run, TARGET_FLAGS, '--print-policy'),
    )
  }
  const form = readForm(policy)
  if (typeof form === 'string') {
    throw new Refusal(
      `policy ${policy.name} does not have the form of a printed policy: ${form}. Edit it by hand. A vendor's line with --print-policy --require-both shows the attestor to add`,
    )
  }
  if (matching.length > 0 || (options.images && coversImage(globs, reference.text))) return form
  throw new Refusal(
    `policy ${policy.name} has this signer, but does not match the image. Name the images that it should cover too:`,
    changeLine(run, [], '--images', getOwnGlob(reference)),
  )
}

/** The task in a project that has the file's policies, even if the file is not in its folder yet. */
async function withFile(inFile: readonly CompiledPolicy[], task: Task): Promise<Task> {
  const { reference, project, names, run } = task
  const others = project.policies.filter((each) => !inFile.some((own) => isSame(own, each)))
  return {
    ...task,
    project: await readProject([...others, ...inFile], run.settings.config, reference.text),
    names: [...names, ...inFile.map(({ name }) => name)],
  }
}

/** The task as it is for the policy that changes, to which all other policies are the project. */
function omitPolicy(changed: CompiledPolicy, task: Task): Task {
  const policies = task.project.policies.filter((each) => !isSame(each, changed))
  const signers = task.project.signers.filter(({ policy }) => !isSame(policy, changed))
  return { ...task, project: { ...task.project, policies, signers } }
}

function isSame(one: CompiledPolicy, other: CompiledPolicy): boolean {
  return one.kind === other.kind && policyKey(one) === policyKey(other)
}
