import type { TextFile } from '#cli/files/read.ts'
import { isRecord } from '#shared/json.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import {
  listObjects,
  placeOf,
  readDocuments,
  type SourceObject,
} from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath, own, type Path } from '#shared/policy/document/shape.ts'
import { isImagePolicy, type PolicyError } from '#shared/policy/types.ts'

/** A field that Kyverno accepts but ignores, with a note on what Countersign does with it. */
interface UnenforcedField {
  /** `*` stands for every item of a list. */
  path: readonly string[]
  note: (value: unknown) => string | undefined
  /** Countersign does what the field says, so there is nothing to correct. */
  isEnforced?: true
}

const always = (message: string) => () => message

/** Fields of policies that Kyverno accepts but does not enforce. */
const POLICY_FIELDS: readonly UnenforcedField[] = [
  {
    path: ['metadata', 'annotations', 'pod-policies.kyverno.io/autogen-controllers'],
    note: always(
      'this kind of policy ignores the annotation, as in Kyverno: set spec.autogen.podControllers.controllers instead',
    ),
  },
  {
    path: ['spec', 'attestors', '*', 'cosign', 'keyless', 'identities', '*', 'subjectExpression'],
    isEnforced: true,
    note: always(
      'Kyverno does not enforce this field; Countersign requires the subject of the certificate to match its result',
    ),
  },
  {
    path: ['spec', 'attestors', '*', 'cosign', 'keyless', 'additionalExtensions'],
    isEnforced: true,
    note: always(
      'Kyverno does not enforce this field; Countersign requires the certificate to have all of these extensions',
    ),
  },
  {
    path: ['spec', 'validations', '*', 'reason'],
    note: always('this field is not included in admission responses, as in Kyverno'),
  },
]

/** Fields of a PolicyException that Kyverno ignores for image policies. */
const EXCEPTION_FIELDS: readonly UnenforcedField[] = [
  {
    path: ['spec', 'images'],
    isEnforced: true,
    note: always(
      'Countersign exempts only these images. Kyverno ignores this field for image policies, and would skip the whole policy',
    ),
  },
  {
    path: ['spec', 'allowedValues'],
    isEnforced: true,
    note: always(
      'Countersign evaluates the policy, with these values in exceptions.allowedValues. Kyverno ignores this field for image policies, and would skip the whole policy',
    ),
  },
  {
    path: ['spec', 'reportResult'],
    isEnforced: true,
    note: (value) =>
      value === 'pass'
        ? 'Kyverno always reports a skip for image policies; Countersign reports a pass'
        : undefined,
  },
]

/** `warnings` are about fields without effect, and `notes` about those that have one only here. */
export function findKyvernoNotes(files: readonly TextFile[]) {
  const all = listNotes(files)
  const pick = (isNote: boolean) =>
    all.filter(({ isEnforced = false }) => isEnforced === isNote).map(({ error }) => error)
  return { warnings: pick(false), notes: pick(true) }
}

function listNotes(files: readonly TextFile[]) {
  return files.flatMap(({ file, text }) =>
    readDocuments(text).documents.flatMap((document) =>
      // Errors are discarded here because the loader reports them.
      listObjects(document, new Diagnostics()).flatMap((object) =>
        getNotes(object).map(({ at, message, isEnforced }) => {
          const place = placeOf(document, { code: 'POLICY_NOTE', path: at, message, at: 'key' })
          const error: PolicyError = {
            code: 'POLICY_NOTE',
            file,
            ...place,
            path: formatPath(at),
            message,
          }
          return { error, isEnforced }
        }),
      ),
    ),
  )
}

function getNotes({
  value,
  path,
}: SourceObject): { at: Path; message: string; isEnforced?: true | undefined }[] {
  const [group, version] = String(own(value, 'apiVersion')).split('/')
  if (group !== POLICY_GROUP) return []
  const kind = own(value, 'kind')
  const fields = getFields(kind, value)
  const found = fields.flatMap((field) =>
    valuesAt(value, field.path, path).flatMap(({ at, found: each }) => {
      const message = field.note(each)
      return message === undefined ? [] : [{ at, message, isEnforced: field.isEnforced }]
    }),
  )
  const deprecated = (fields.length > 0 || kind === 'PolicyException') && version === 'v1alpha1'
  if (!deprecated) return found
  const message = `${POLICY_GROUP}/v1alpha1 is deprecated; use ${POLICY_GROUP}/v1, which has the same fields`
  return [{ at: [...path, 'apiVersion'], message }, ...found]
}

function getFields(kind: unknown, value: unknown): readonly UnenforcedField[] {
  if (kind === 'PolicyException') {
    const namesImagePolicy = valuesAt(value, ['spec', 'policyRefs', '*', 'kind'], []).some(
      ({ found }) =>
        typeof found === 'string' && isPolicyKind(found) && isImagePolicy({ kind: found }),
    )
    return namesImagePolicy ? EXCEPTION_FIELDS : []
  }
  return typeof kind === 'string' && isPolicyKind(kind) ? POLICY_FIELDS : []
}

/** The non-empty values at a path that may contain wildcards. */
function valuesAt(
  value: unknown,
  steps: readonly string[],
  at: Path,
): { at: Path; found: unknown }[] {
  const [step, ...rest] = steps
  if (step === undefined) return isEmpty(value) ? [] : [{ at, found: value }]
  if (step === '*') {
    return Array.isArray(value)
      ? value.flatMap((item, index) => valuesAt(item, rest, [...at, index]))
      : []
  }
  return isRecord(value) && Object.hasOwn(value, step)
    ? valuesAt(value[step], rest, [...at, step])
    : []
}

function isEmpty(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0
  return value === null || value === '' || (isRecord(value) && Object.keys(value).length === 0)
}
