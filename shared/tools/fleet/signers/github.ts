import { parse } from '../../../cel/regex/parse.ts'
import type { CosignSpec } from '../../../policy/document/attestors.ts'
import { extensionId } from '../../../signature/sigstore/fulcio.ts'
import { listOutlines, OPEN } from '../../pattern-outlines.ts'
import { findNamespace } from './gitlab.ts'
import { isTag } from './refs.ts'

// On GitHub, a subject alone does not keep strangers out. Anybody can call a public reusable
// workflow, and a pull request or a comment can start the workflow of a branch. The name of a renamed
// or deleted account is free for anybody to take, and only the account's number stays with it.

export type Keyless = NonNullable<CosignSpec['keyless']>

/** The events that only somebody with write access to the repository can cause. */
export const SAFE_TRIGGERS: readonly string[] = ['push', 'workflow_dispatch', 'schedule', 'release']

/** Certificates from before 2023 have only the extensions that are named after GitHub. */
const EXTENSIONS = {
  repository: ['sourceRepositoryURI', 'githubWorkflowRepository'],
  owner: ['sourceRepositoryOwnerURI'],
  ownerId: ['sourceRepositoryOwnerIdentifier'],
  ref: ['sourceRepositoryRef', 'githubWorkflowRef'],
  trigger: ['buildTrigger', 'githubWorkflowTrigger'],
  signer: ['buildSignerURI'],
  config: ['buildConfigURI'],
  name: ['githubWorkflowName'],
}

/** The extensions of a certificate or an attestor, keyed by their meaning. */
export type WorkflowRun = Partial<Record<keyof typeof EXTENSIONS, Extension>>
export type Extension = readonly [name: string, value: string]

/** The events of which a signer's run needs one, and the extension that names the event. */
export interface Triggers {
  extension: string
  events: readonly string[]
}

/** An attestor may name an extension in any case, or by its OID. The result keeps that spelling. */
export function readRun(extensions: Readonly<Record<string, string>> = {}): WorkflowRun {
  const given = Object.entries(extensions).filter(([, value]) => value)
  const byId = new Map(given.map((each) => [extensionId(each[0]), each]))
  const find = (names: string[]) => names.map((name) => byId.get(extensionId(name))).find(Boolean)
  return Object.fromEntries(Object.entries(EXTENSIONS).map(([what, all]) => [what, find(all)]))
}

/** The subject decides, because each GitHub Enterprise has an issuer of its own. */
export function isWorkflow(subject: string): boolean {
  return /^https:\/\/([^/]+\/){3}\.github\/workflows\//.test(subject)
}

/** True if an attestor's identities are GitHub's, by their issuer or by the form of their subjects. */
export function isOnGitHub(keyless: Keyless): boolean {
  const issuers = keyless.identities.flatMap((each) => listTexts(each.issuer, each.issuerRegExp))
  return (
    issuers.some((each) => each.includes('token.actions.')) ||
    listSubjects(keyless).every((each) => each.includes('/.github/workflows/'))
  )
}

/** False if the subject is a reusable workflow, which any repository can call. */
export function isNamedBy(subject: string, { repository, ref, config }: WorkflowRun): boolean {
  if (config !== undefined) return config[1] === subject
  return !ref || (subject.endsWith(`@${ref[1]}`) && subject.includes(`${repository?.[1]}/`))
}

/** The subjects that an attestor accepts, with `OPEN` for any text. */
export function listSubjects({ identities }: Keyless): string[] {
  return identities.flatMap(({ subject, subjectRegExp }) => listTexts(subject, subjectRegExp))
}

function listTexts(exact: string | undefined, pattern: string | undefined): string[] {
  if (!pattern) return [exact ?? OPEN]
  return listOutlines(parse(pattern).node).map((outline) =>
    `${OPEN}${outline}${OPEN}`.replace(`${OPEN}^`, '').replace(`$${OPEN}`, ''),
  )
}

/** True if the subject names its workflow at a tag, which only somebody with write access can push. */
export const isAtTag = (subject: string) => /^[^@]*@refs\/tags\//.test(subject)

/**
 * Narrows an attestor that has verified this run, so that it accepts no stranger's run. It leaves
 * alone what the attestor requires already, and an identity that is neither GitHub's nor GitLab's.
 */
export function excludeStrangers(
  given: Keyless,
  subject: string,
  run: WorkflowRun,
): { keyless: Keyless; triggers?: Triggers } {
  if (!isWorkflow(subject)) return { keyless: requireNamespace(given, subject, run) }
  const required = readRun(given.additionalExtensions)
  const subjects = listSubjects(given)
  const isForOwner = !required.repository && namesOwner(subjects, run)
  const source = required.repository ?? (isForOwner ? run.owner : run.repository)
  const added = toExtensions(source, required.ownerId ?? run.ownerId)
  const additionalExtensions = { ...given.additionalExtensions, ...added }
  const keyless = Object.keys(added).length > 0 ? { ...given, additionalExtensions } : given
  // The tag in a reusable workflow's subject says nothing of the ref that its caller ran on.
  const isAtTags = required.ref
    ? isTag(required.ref[1])
    : !isForOwner && isNamedBy(subject, run) && subjects.every(isAtTag)
  if (isAtTags || required.trigger || !run.trigger) return { keyless }
  const [extension, seen] = run.trigger
  return { keyless, triggers: { extension, events: [...new Set([seen, ...SAFE_TRIGGERS])] } }
}

/** Adds the number of a GitLab pipeline's namespace, and its name unless the subjects spell that out. */
function requireNamespace(given: Keyless, subject: string, run: WorkflowRun): Keyless {
  if (!findNamespace(subject) || !run.ownerId) return given
  const isNamed = listSubjects(given).every((each) => findNamespace(each) === run.owner?.[1])
  const added = toExtensions(isNamed ? undefined : run.owner, run.ownerId)
  return { ...given, additionalExtensions: { ...added, ...given.additionalExtensions } }
}

/** The value of `additionalExtensions` that requires those of these extensions which exist. */
export function toExtensions(...extensions: (Extension | undefined)[]): Record<string, string> {
  return Object.fromEntries(extensions.filter((each) => each !== undefined))
}

/** The events of several runs of one signer. */
export function joinTriggers(all: readonly (Triggers | undefined)[]): Triggers | undefined {
  const first = all.find((each) => each !== undefined)
  return first && { ...first, events: [...new Set(all.flatMap((each) => each?.events ?? []))] }
}

/** True if the subjects name the run's owner, and more than one of its repositories. */
function namesOwner(subjects: readonly string[], { owner }: WorkflowRun): boolean {
  if (owner === undefined) return false
  const start = `${owner[1]}/`.toLowerCase()
  const repositories = subjects
    .map((each) => each.toLowerCase())
    .filter((each) => each.startsWith(start))
    .map((each) => each.slice(start.length).replace(/\/.*/s, ''))
  return new Set(repositories).size > 1 || repositories.some((each) => each.includes(OPEN))
}
