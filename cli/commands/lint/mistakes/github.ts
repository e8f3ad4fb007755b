import { extensionId } from '#shared/signature/sigstore/fulcio.ts'
import type { Identity } from '#shared/signature/types.ts'
import {
  isAtTag,
  isOnGitHub,
  listSubjects,
  readRun,
  type WorkflowRun,
} from '#shared/tools/fleet/signers/github.ts'
import { isTag } from '#shared/tools/fleet/signers/refs.ts'
import { OPEN } from '#shared/tools/pattern-outlines.ts'
import { SOURCE_EXTENSIONS } from './identities.ts'
import type { Mistake } from './mistake.ts'

type Gap = Pick<Mistake, 'message' | 'fix'>

const ANY_CALLER: Gap = {
  message:
    'this GitHub identity requires no repository or owner, so if its workflow is reusable, any repository that calls it can sign',
  fix: 'Add sourceRepositoryURI to additionalExtensions',
}

const ANY_EVENT: Gap = {
  message:
    "this GitHub identity accepts a run on a branch for any event, also for a stranger's pull request",
  fix: 'Add buildTrigger to additionalExtensions, with one attestor for each event that signs, such as push',
}

/** Explains how a stranger's run on GitHub can sign with this identity. */
export function explainOpenWorkflow({ extensions = {}, ...identity }: Identity): Gap[] {
  const keyless = { identities: [identity] }
  if (!isOnGitHub(keyless)) return []
  const run = readRun(extensions)
  const subjects = run.signer ? [run.signer[1]] : listSubjects(keyless)
  const hasSource = Object.keys(extensions).some((name) =>
    SOURCE_EXTENSIONS.includes(extensionId(name)),
  )
  // A pattern for any owner has none to require. It is right under an enterprise's own issuer, and has
  // another warning under the public one.
  const isForAnyOwner = subjects.some(hasOpenOwner)
  return [
    ...(hasSource || isForAnyOwner ? [] : [ANY_CALLER]),
    ...(run.trigger || runsOnlyAtTags(subjects, run) ? [] : [ANY_EVENT]),
  ]
}

function hasOpenOwner(subject: string): boolean {
  const [, , host = OPEN, owner = OPEN] = subject.split('/')
  return (host + owner).includes(OPEN)
}

function runsOnlyAtTags(subjects: readonly string[], run: WorkflowRun): boolean {
  if (run.ref) return isTag(run.ref[1])
  if (run.config) return isAtTag(run.config[1])
  // The tag in a reusable workflow's subject says nothing of the ref that its caller ran on.
  return subjects.every(isAtTag) && !subjects.every((each) => isCalledFromElsewhere(each, run))
}

/** True if the subject spells out a repository that is not the required one, or of another owner. */
function isCalledFromElsewhere(subject: string, { repository, owner }: WorkflowRun): boolean {
  const source = (repository ?? owner)?.[1].replace(/^https:\/\/[^/]+\//, '')
  const [, own = OPEN] = /([^/]+\/[^/]+\/)\.github\/workflows\//.exec(subject) ?? []
  if (source === undefined || own.includes(OPEN)) return false
  return !own.toLowerCase().startsWith(`${source.toLowerCase()}/`)
}
