import { describeOneSidedPolicies } from '#cli/common/copies.ts'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { ExitCode } from '#cli/common/io.ts'
import { writeOutput } from '#cli/common/output/file.ts'
import { renderPrintedPolicy } from '#cli/common/printed-policy/render.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { denies } from '#shared/policy/decide.ts'
import { NAMES_ATTESTATION_MANIFEST } from '#shared/tools/fleet/signers/attestation-manifests.ts'
import type { VerifyRun } from '../run.ts'
import type { LineSigner } from '../signer.ts'
import { addToFile } from './add-to.ts'
import { printNotes, Refusal } from './advice.ts'
import { loadPolicy } from './evaluate.ts'
import { chooseImage } from './line-digest.ts'
import { describePolicy, describeSigner } from './notes.ts'
import type { PrintOptions } from './options.ts'
import { refuseSecondPolicy } from './other-policies.ts'
import { refuseNewOwner } from './owner.ts'
import { namePolicy, readTask, type Task } from './task.ts'
import { findTrusted, type Trusted, toPolicyFields } from './trusted.ts'
import { tryPolicy } from './try.ts'

/** `verify --print-policy` and `verify --add-to`. Only the second works without a signer. */
export async function printPolicy(
  given: ImageReference,
  signer: LineSigner | undefined,
  options: PrintOptions,
  run: VerifyRun,
): Promise<ExitCode> {
  const { addTo } = options
  const nothing = addTo === undefined ? 'no policy is printed' : `${addTo} is not changed`
  const reference = await chooseImage(given, run)
  if (reference === undefined) {
    run.warn(`${nothing}: ${NAMES_ATTESTATION_MANIFEST}`)
    return 2
  }
  try {
    const trusted = signer && (await findTrusted(reference, signer, options, run))
    if (addTo !== undefined && (trusted || !signer))
      return await addToFile(addTo, trusted, await readTask(reference, options, run))
    if (trusted) return await printNewPolicy(trusted, await readTask(reference, options, run))
    run.warn(`${nothing}, because the image is not verified`)
    return 1
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown
    refuseInterrupted(run.io.signal)
    const start = signer ? 'the image is verified, but ' : ''
    printNotes([`${start}${nothing}: ${thrown.message}`, ...thrown.advice], run)
    return 2
  }
}

async function printNewPolicy(trusted: Trusted, task: Task): Promise<ExitCode> {
  const { reference, globs, project, options, run } = task
  printNotes(await describeOneSidedPolicies(project.policies, project.copies, reference.text), run)
  refuseNewOwner(
    project.signers.map(({ policy }) => policy),
    [trusted.seen],
  )
  await refuseSecondPolicy(task, trusted)
  const text = renderPrintedPolicy({
    comments: [`Trusts the signer of ${reference.text}: ${trusted.seen.signer}`],
    name: namePolicy(task),
    action: project.defaultDeny && denies(project.defaultDeny) ? 'Deny' : 'Audit',
    scope: project.scope,
    globs,
    credentials: undefined,
    ...toPolicyFields(trusted),
  })
  const { policy, notes } = await loadPolicy(text, run)
  const warnings = await tryPolicy(policy, trusted.pinned, task)
  refuseInterrupted(run.io.signal)
  await writeOutput(run.io, options.outputFile, () => [text], { isNew: true })
  printNotes(
    [
      ...notes,
      ...describeSigner(policy, trusted, task),
      ...warnings,
      ...describePolicy(policy, task),
    ],
    run,
  )
  return 0
}
