import type { TextFile } from '#cli/files/read.ts'
import { isRecord } from '#shared/json.ts'
import { isPolicyKind, POLICY_GROUP } from '#shared/policy/document/kinds.ts'
import {
  objectsOf,
  placeOf,
  readDocuments,
  type SourceObject,
} from '#shared/policy/document/read.ts'
import { Diagnostics, formatPath, own, type Path } from '#shared/policy/document/shape.ts'
import type { PolicyError } from '#shared/policy/types.ts'

/** A field that Kyverno accepts but ignores, with a note on what Countersign does with it. */
interface UnenforcedField {
  /** `*` stands for every item of a list. */
  path: readonly string[]
  /** The note for this value, if it needs one. */
  note: (value: unknown) => string | undefined
}

const always = (message: string) => () => message

/** Fields of image policies that Kyverno accepts but does not enforce. */
const POLICY_FIELDS: readonly UnenforcedField[] = [
  {
    path: ['metadata', 'annotations', 'pod-policies.kyverno.io/autogen-controllers'],
    note: always(
      'image policies ignore this annotation, in Kyverno as here: spec.autogen.podControllers.controllers is what counts',
    ),
  },
  {
    path: ['spec', 'attestors', '*', 'cosign', 'keyless', 'identities', '*', 'subjectExpression'],
    note: always(
      'Kyverno accepts this and checks nothing; here the certificate has to name what it gives, and nothing else will do',
    ),
  },
  {
    path: ['spec', 'attestors', '*', 'cosign', 'keyless', 'additionalExtensions'],
    note: always(
      'Kyverno accepts this and checks nothing; here every one of them has to be in the certificate',
    ),
  },
  {
    path: ['spec', 'validations', '*', 'reason'],
    note: always('no answer carries this, in Kyverno as here'),
  },
]

/** Fields of a PolicyException that Kyverno ignores for image policies. */
const EXCEPTION_FIELDS: readonly UnenforcedField[] = [
  {
    path: ['spec', 'images'],
    note: always(
      'Kyverno does not look at this for image policies and skips all of the policy; here only these images are exempt',
    ),
  },
  {
    path: ['spec', 'allowedValues'],
    note: always(
      'Kyverno does not look at this for image policies and skips all of the policy; here expressions read it as exceptions.allowedValues, and the policy is evaluated',
    ),
  },
  {
    path: ['spec', 'reportResult'],
    note: (value) =>
      value === 'pass'
        ? 'Kyverno reports a skip for image policies whatever this says; here it is a pass'
        : undefined,
  },
]

/** Warnings about fields that Kyverno does not enforce, and about its deprecated API version. */
export function kyvernoNotes(files: readonly TextFile[]): PolicyError[] {
  return files.flatMap(({ file, text }) =>
    readDocuments(text).documents.flatMap((document) =>
      // Errors are discarded here because the loader reports them.
      objectsOf(document, new Diagnostics()).flatMap((object) =>
        notesOf(object).map(({ at, message }): PolicyError => {
          const place = placeOf(document, { code: 'POLICY_NOTE', path: at, message, at: 'key' })
          return { code: 'POLICY_NOTE', file, ...place, path: formatPath(at), message }
        }),
      ),
    ),
  )
}

function notesOf({ value, path }: SourceObject): { at: Path; message: string }[] {
  const [group, version] = String(own(value, 'apiVersion')).split('/')
  if (group !== POLICY_GROUP) return []
  const kind = own(value, 'kind')
  const fields = fieldsOf(kind)
  const found = fields.flatMap((field) =>
    valuesAt(value, field.path, path).flatMap(({ at, found: each }) => {
      const message = field.note(each)
      return message === undefined ? [] : [{ at, message }]
    }),
  )
  const deprecated = fields.length > 0 && version === 'v1alpha1'
  if (!deprecated) return found
  const message = `${POLICY_GROUP}/v1alpha1 is deprecated, and ${POLICY_GROUP}/v1 means the same`
  return [{ at: [...path, 'apiVersion'], message }, ...found]
}

function fieldsOf(kind: unknown): readonly UnenforcedField[] {
  if (kind === 'PolicyException') return EXCEPTION_FIELDS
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
