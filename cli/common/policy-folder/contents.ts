import path from 'node:path'
import { HAS_POLICY } from '#cli/common/gitops/mentions.ts'
import type { TextFile } from '#cli/files/read.ts'
import { objectsAt, stringAt } from '#shared/json/fields.ts'
import { isRecord, type JsonObject } from '#shared/json.ts'
import { isPolicyKind, isTypo, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import { listObjects, readDocuments } from '#shared/policy/document/read.ts'
import { Diagnostics, own } from '#shared/policy/document/shape.ts'
import { ADMISSION_GROUP } from '#shared/tools/apiserver/api-version.ts'

/** The names of the files that show a folder to be more than a list of policies. */
export const GITOPS_NAME =
  /(kustomization|kyverno-test|countersign-test|artifacthub-\w+)(\.ya?ml)?$/i

/** A file of a policy folder, with what it holds. */
export interface FolderFile extends TextFile {
  absolute: string
  /** Its documents that are objects, with Lists expanded. */
  objects: readonly JsonObject[]
  /** Also true if it has a policy and something that is no object, such as a bare list. */
  hasSyntaxError: boolean
}

export function parseFile({ file, text }: TextFile): FolderFile {
  const { documents, errors } = readDocuments(text)
  const others = new Diagnostics()
  const objects = documents.flatMap((each) => listObjects(each, others))
  return {
    file,
    text,
    absolute: path.resolve(file),
    // They were read from YAML, so they are JSON.
    objects: objects.map(({ value }) => value as JsonObject),
    hasSyntaxError: errors.length > 0 || (others.count > 0 && HAS_POLICY.test(text)),
  }
}

export function getGroup(object: JsonObject): string {
  return stringAt(object, 'apiVersion').split('/')[0] ?? ''
}

/** The groups of the documents that describe tests for Kyverno's CLI and for Chainsaw. */
export const TEST_GROUP = /^(cli|chainsaw)\.kyverno\.io$/

/** The groups of policy engines. Most of their kinds do not load, and the user has to learn that. */
const ENGINE_GROUP = /(^|\.)(kyverno\.io|sigstore\.dev|gatekeeper\.sh)$/

/** The fields of a policy that a test changes and then waits for. They check nothing by themselves. */
const AWAITED_FIELD = /^(validationActions|validationFailureAction|failurePolicy)$/

/** Chainsaw waits for a policy by a document that has its kind, its name and a status. */
export function isAssertion(object: JsonObject): boolean {
  const spec = own(object, 'spec') ?? {}
  return (
    own(object, 'status') !== undefined &&
    isRecord(spec) &&
    Object.keys(spec).every((field) => AWAITED_FIELD.test(field))
  )
}

/** True if the file has a policy or an exception of any engine, even a damaged one. */
export function mayHavePolicy({ objects, hasSyntaxError, text }: FolderFile): boolean {
  if (hasSyntaxError && /Policy|kyverno\.io/.test(text)) return true
  return objects.some((object) => {
    const group = getGroup(object)
    if (TEST_GROUP.test(group) || isAssertion(object)) return false
    const kind = stringAt(object, 'kind')
    if (isPolicyKind(kind) || isTypo(kind, group)) return true
    return ENGINE_GROUP.test(group) || kind.includes('AdmissionPolicy')
  })
}

/**
 * True for a policy or an exception that Countersign runs. Outside a project, `scan` and `simulate`
 * evaluate the API server's own policies and their bindings too.
 */
export function isEvaluated(object: JsonObject, isOutsideProject = false): boolean {
  const [group, kind] = [getGroup(object), stringAt(object, 'kind')]
  if (isAssertion(object)) return false
  if (group === ADMISSION_GROUP) return isOutsideProject && kind.includes('AdmissionPolicy')
  return group === POLICY_GROUP && (kind === 'PolicyException' || isPolicyKind(kind))
}

/** The kinds of the file's policies and exceptions that Countersign runs. */
export function listOwnKinds({ objects }: FolderFile): string[] {
  return objects.filter((each) => isEvaluated(each)).map((each) => stringAt(each, 'kind'))
}

/** False for an exception from the API server's policies alone, which is only there for `scan`. */
export function hasClusterException({ objects }: FolderFile): boolean {
  return objects.some(
    (each) =>
      each.kind === 'PolicyException' &&
      objectsAt(each, 'spec', 'policyRefs').some((ref) => isPolicyKind(stringAt(ref, 'kind'))),
  )
}
