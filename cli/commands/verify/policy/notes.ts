import { quoteForShell } from '#cli/common/output/shell.ts'
import { findKnownType } from '#cli/common/printed-policy/attestation-types.ts'
import {
  describeReleaseConditions,
  listReleaseConditions,
} from '#cli/common/printed-policy/one-release.ts'
import { describeStrangers } from '#cli/common/printed-policy/warnings.ts'
import {
  coversImage,
  isOneRepository,
  listWiderGlobs,
} from '#shared/policy/analysis/glob-coverage.ts'
import { denies } from '#shared/policy/decide.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { listSubjects, readRun } from '#shared/tools/fleet/signers/github.ts'
import { findNamespace } from '#shared/tools/fleet/signers/gitlab.ts'
import { toPattern, widenSubject } from '#shared/tools/fleet/signers/refs.ts'
import { rewriteLine } from '../line.ts'
import type { Note } from './advice.ts'
import { describeIssuer } from './identity.ts'
import { describeOtherPolicies } from './other-policies.ts'
import { PATTERN } from './pattern.ts'
import type { Task } from './task.ts'
import { getCaller, type Trusted } from './trusted.ts'

/** Says where the policy accepts more or less than the user may expect of this line. */
export function describeSigner(policy: CompiledPolicy, trusted: Trusted, task: Task): Note[] {
  const { attestor } = trusted.draft
  const keyless = 'cosign' in attestor ? attestor.cosign.keyless : undefined
  const notes = [
    ...describeIssuer(keyless, task.options.certificateOidcIssuerRegexp),
    ...describeStrangers(policy.name, trusted.draft),
    ...describeCaller(trusted, task),
  ]
  const { owner } = readRun(keyless?.additionalExtensions)
  if (owner && findNamespace(trusted.seen.signer))
    notes.push(
      `the policy accepts only pipelines of the projects directly in ${owner[1]}, because each group and subgroup has a number of its own. For an image that is built elsewhere, run its line with --add-to`,
    )
  if (trusted.isPerPlatform)
    notes.push(
      'the index itself does not verify, but each of its platforms does, so the policy verifies those',
    )
  const type = findKnownType(trusted.type ?? '')
  if (type?.result)
    notes.push(`the policy requires that the attestation's ${type.result} is PASSED`)
  if (type?.result && trusted.draft.triggers)
    notes.push(
      `if runs for several events attest one image, the first of ${trusted.draft.triggers.events.join(', ')} gives the result, even if another is newer`,
    )
  if (type?.name === 'sbom')
    notes.push(
      "the policy takes the signer of the SBOM for the image's maker. That is wrong for a scanner, which attests whatever is pushed",
    )
  if ('cosign' in attestor && attestor.cosign.ctlog?.insecureIgnoreTlog)
    notes.push(
      task.options.insecureIgnoreTlog
        ? 'the policy requires no transparency log'
        : 'the policy requires no transparency log, because the signature has no entry in a log of the trusted root. So it is laxer than cosign, which requires one unless the line has --insecure-ignore-tlog',
    )
  return [...notes, ...describeOneRelease(policy, trusted, task)]
}

function describeCaller({ draft: { attestor }, seen }: Trusted, task: Task): string[] {
  const caller = getCaller(seen)
  const keyless = 'cosign' in attestor ? attestor.cosign.keyless : undefined
  if (!caller || !keyless || task.options.certificateGithubWorkflowRepository) return []
  const { repository } = readRun(keyless.additionalExtensions)
  const owners = new Set(listSubjects(keyless).map((each) => each.split('/')[3]?.toLowerCase()))
  const notes = []
  if (repository && !seen.signer.includes(`/${caller}/`))
    notes.push(
      `anybody can call the reusable workflow that has signed, so the policy requires its caller ${caller}. Make sure that this repository is the vendor's`,
    )
  if (owners.size > 1 || (repository && namesSeveralRepositories(task)))
    notes.push(
      `the policy accepts only runs in ${repository ? caller : `the organization of ${caller}`}. For an image that is built elsewhere, run its line with --add-to`,
    )
  return notes
}

function namesSeveralRepositories({ options: { images = [] } }: Task): boolean {
  const names = new Set(images.map((glob) => glob.replace(/[:@][^/]*$/, '')))
  return names.size > 1 || !images.every(isOneRepository)
}

function describeOneRelease(policy: CompiledPolicy, { draft, seen }: Trusted, task: Task): Note[] {
  const { reference, options, run } = task
  const conditions = listReleaseConditions(draft.attestor, reference.tag)
  if (conditions.length === 0) return []
  const isRemoved = (flag: string, value = '') =>
    conditions.some(({ kind, name = '' }) => {
      if (kind === 'subject') return flag.startsWith('--certificate-identity')
      if (kind === 'annotation') return flag === '--annotation' && value.startsWith(`${name}=`)
      return flag === `--certificate-${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`
    })
  const warning = `the policy ${describeReleaseConditions(conditions)}, so it may deny the next release`
  const isBySubject = conditions.some(({ kind }) => kind === 'subject')
  const pattern = widenSubject(seen.signer)
  if (isBySubject && pattern === toPattern(seen.signer))
    return [`${warning}. If that is signed elsewhere, run its line with --add-to`]
  const add = isBySubject ? [PATTERN, `^${pattern}$`] : []
  const losesRef = !isBySubject && isRemoved('--certificate-github-workflow-ref')
  const others = losesRef ? 'every tag and branch that the identity matches' : 'other releases too'
  const file = options.addTo ?? options.outputFile ?? task.redirectedTo ?? '-'
  if (file === '-')
    return [
      `${warning}. For ${others}, run:`,
      { line: rewriteLine(run, { remove: isRemoved, add }) },
    ]
  // `--add-to` finds the policy by the image, and adds a signer only for all of that policy's globs.
  const globs = policy.matchImageReferences.flatMap((each) => ('glob' in each ? each.glob : []))
  if (!coversImage(globs, reference.text))
    return [`${warning}. Add the signer of such a release with --add-to`]
  const images = listWiderGlobs(globs, task.globs).length > 0 ? globs : []
  const replaced = [
    '--print-policy',
    '--output-file',
    '--add-to',
    ...(images[0] ? ['--images'] : []),
  ]
  const line = rewriteLine(run, {
    remove: (flag, value) => replaced.includes(flag) || isRemoved(flag, value),
    add: [...add, '--add-to', file, ...images.flatMap((each) => ['--images', each])],
  })
  return [`${warning}. For ${others}, run:`, { line }]
}

/** Says which images the policy may not pass, and what to do next. */
export function describePolicy(policy: CompiledPolicy, task: Task): string[] {
  const {
    reference: { text: image },
    globs,
    project,
    run: { settings },
  } = task
  const { name } = policy
  const { defaultDeny } = project
  const notes = describeOtherPolicies(policy, task)
  if (!coversImage(globs, image))
    notes.push(`no glob of --images matches ${image}, so the policy does not cover it`)
  const [store] = policy.attestors.flatMap(
    (each) => ('source' in each && each.source?.repository) || [],
  )
  if (store !== undefined && namesSeveralRepositories(task))
    notes.push(
      `the policy looks for the signatures of all its images in the one repository ${store}. If the images are copies, each has its signatures at its own origin: set registries.copies in the config, and leave out --signature-repository`,
    )
  const isDenied = defaultDeny !== undefined && denies(defaultDeny)
  if (denies(policy))
    notes.push(`policy ${name} denies${isDenied ? `, as ${defaultDeny.name} does` : ''}`)
  else
    notes.push(
      `policy ${name} is on trial: it has ${policy.validationActions.join(' and ')}, and denies nothing${isDenied ? `. So ${defaultDeny.name} still denies its images, until you change that to Deny` : ''}`,
    )
  for (const cluster of settings.config?.clusters ?? [])
    if (cluster.policies?.includes(name) === false)
      notes.push(`cluster ${cluster.name} lists its policies in the config: add ${name}`)
  const folder = settings.folder === undefined ? 'FOLDER' : quoteForShell(settings.folder)
  return [
    ...notes,
    `the vendor's older images may fail it, so run \`countersign audit --policies ${folder}\` before you deploy`,
  ]
}
