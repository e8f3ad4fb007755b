import { Variables } from '#shared/cel/run/variables.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { formatApiVersion } from '#shared/tools/apiserver/api-version.ts'
import type { ServedResource } from '#shared/tools/apiserver/catalog.ts'
import {
  createActivation,
  type ExpressionInput,
} from '#shared/tools/apiserver/expressions/activation.ts'
import { builtInResources } from '#shared/tools/apiserver/kinds/built-in.ts'
import { getPrograms, type PolicyPrograms } from '#shared/tools/apiserver/policies/compile.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import type { FailingField } from '#shared/tools/scan/report.ts'

export const MINOR = 35
const RESOURCES = builtInResources(MINOR)

/** Stands for any custom resource that preserves unknown fields. */
const SCHEMALESS: ServedResource = {
  gvr: { group: 'example.com', version: 'v1', resource: 'things' },
  subresource: '',
  isNamespaced: true,
  verbs: ['create'],
  kind: {
    gvk: { group: 'example.com', version: 'v1', kind: 'Thing' },
    schema: { type: 'any' },
    decode: (object) => ({ object, unknownFields: [] }),
    withDefaults: (object) => object,
  },
}

/** The creation of a manifest. One of a built-in kind is decoded and gets its defaults. */
export function creationOf(
  manifest: JsonObject,
  params: JsonObject | null = null,
): ExpressionInput {
  const resource =
    RESOURCES.find(
      ({ kind: { gvk } }) =>
        gvk.kind === manifest.kind && formatApiVersion(gvk) === manifest.apiVersion,
    ) ?? SCHEMALESS
  const object = resource.kind.withDefaults(resource.kind.decode(manifest).object)
  const request = {
    operation: 'CREATE',
    resource,
    namespace: 'shop',
    name: 'web',
    user: { username: 'ann' },
    dryRun: false,
    object,
    oldObject: null,
    options: null,
  } as const
  return { matched: resource, request, params, namespace: () => null }
}

/** The programs of a policy with params and one validation. */
export function programsFor(expression: string, variables: JsonObject[] = []): PolicyPrograms {
  return getPrograms({ spec: { paramKind: {}, variables, validations: [{ expression }] } }, MINOR)
}

/** True if a validation is neither false nor an error. */
export function holds(programs: PolicyPrograms, index: number, input: ExpressionInput): boolean {
  const { program } = programs.validations[index]!
  if ('error' in program) return false
  const activation = createActivation(input, false)
  const named = [...programs.variables].map(([name, each]) => ({ name, program: each.program }))
  const result = program.evaluate({ ...activation, variables: new Variables(named, activation) })
  return result.kind === 'value' && result.value === true
}

/** `spec.a`, with a fix `spec.a=1`, or `-spec.a` for a removal. */
export function describeFailingField({ path, fix }: FailingField): string {
  if (fix === undefined) return formatField(path)
  return fix.type === 'set' ? `${formatField(path)}=${fix.value}` : `-${formatField(path)}`
}

/** A copy of a manifest with the fixes applied. */
export function withFixes(manifest: JsonObject, fields: readonly FailingField[]): JsonObject {
  const copy = JSON.parse(stringifyJson(manifest))
  for (const { path, fix } of fields.filter((each) => each.fix)) {
    let holder = copy
    for (const step of path.slice(0, -1)) {
      holder[step] ??= {}
      holder = holder[step]
    }
    if (fix?.type === 'set') holder[path.at(-1)!] = fix.value
    else delete holder[path.at(-1)!]
  }
  return copy
}
