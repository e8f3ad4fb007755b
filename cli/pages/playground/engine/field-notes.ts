import { objectsAt, stringAt, stringsAt } from '#shared/json/fields.ts'
import { addFieldNotes } from '#shared/policy/compile/field-notes.ts'
import { Diagnostics, formatPath } from '#shared/policy/document/shape.ts'
import { ADMISSION_GROUP } from '#shared/tools/apiserver/api-version.ts'
import { splitFieldPath } from '#shared/tools/apiserver/input/objects.ts'
import { getPrograms } from '#shared/tools/apiserver/policies/compile.ts'
import type { InputError, InputObject } from '#shared/tools/apiserver/source.ts'

const KINDS = ['ValidatingAdmissionPolicy', 'MutatingAdmissionPolicy']

/**
 * Notes each field that a native policy reads or sets, and that no kind of its rules has. The API
 * server stores such a policy, and the loader gives Kyverno policies the same notes.
 */
export function findFieldNotes({ object, locate }: InputObject, minor: number): InputError[] {
  const isNative = stringAt(object, 'apiVersion').startsWith(`${ADMISSION_GROUP}/`)
  if (!isNative || !KINDS.includes(stringAt(object, 'kind'))) return []
  const programs = getPrograms(object, minor)
  const variables = [...programs.variables].flatMap(([name, { program }]) =>
    'checked' in program ? { name, expression: program.checked } : [],
  )
  const all = [
    ...programs.conditions.expressions,
    ...programs.variables.values(),
    ...programs.validations,
    ...programs.messages,
    ...programs.annotations,
    ...programs.mutations,
  ]
  const written = all.flatMap(({ path, program }) =>
    'checked' in program ? [[splitFieldPath(path, object), program.checked] as const] : [],
  )
  const rules = objectsAt(object, 'spec', 'matchConstraints', 'resourceRules').map((rule) => ({
    apiGroups: stringsAt(rule, 'apiGroups'),
    apiVersions: stringsAt(rule, 'apiVersions'),
    operations: stringsAt(rule, 'operations'),
    resources: stringsAt(rule, 'resources'),
  }))
  const notes = new Diagnostics()
  addFieldNotes(written, rules, { variables, mutations: programs.mutations }, notes)
  return notes.found.map(({ path, message, offset }) => ({
    message: `${formatPath(path)}: ${message}`,
    place: locate?.(formatPath(path), offset),
  }))
}
