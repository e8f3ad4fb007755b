import { getName, stringAt } from '../../../json/fields.ts'
import { stringifyJson } from '../../../json.ts'
import { loadPolicies } from '../../../policy/compile/load.ts'
import { isPolicyKind } from '../../../policy/document/kinds.ts'
import type { LoadOptions } from '../../../policy/document/options.ts'
import { type CompiledPolicy, isNamespacedKind } from '../../../policy/types.ts'
import type { InputError, InputObject } from '../source.ts'

export function isException({ object }: InputObject): boolean {
  return object.kind === 'PolicyException'
}

/** How a config names a policy or an exception: `name` or `namespace/name`. */
export function kyvernoPolicyKey({ object }: InputObject, namespace = 'default'): string {
  const kind = stringAt(object, 'kind')
  if (isPolicyKind(kind) && !isNamespacedKind(kind)) return getName(object)
  return `${stringAt(object, 'metadata', 'namespace') || namespace}/${getName(object)}`
}

/** Compiles Kyverno policies and exceptions that are read already. Those with errors are left out. */
export async function compileKyvernoPolicies(
  inputs: readonly InputObject[],
  options: LoadOptions,
): Promise<{ policies: CompiledPolicy[]; errors: InputError[] }> {
  const byName = new Map(inputs.map((input, index) => [`document ${index + 1}`, input]))
  const files = [...byName].map(([name, { object }]) => ({ name, text: stringifyJson(object) }))
  const { policies, errors } = await loadPolicies(files, options)
  return {
    policies: policies.map((policy) => {
      const place = byName.get(policy.source.replace(/:\d+$/, ''))?.locate?.('')
      return { ...policy, source: place === undefined ? '' : `${place.file}:${place.line}` }
    }),
    errors: errors.map(({ file, path, message }) => ({
      message: path === '' ? message : `${path}: ${message}`,
      place: byName.get(file)?.locate?.(path),
    })),
  }
}
