import { parse } from 'yaml'

/** A ValidatingPolicy, as far as advice changes it. */
export interface AdvisedPolicy {
  metadata: { name: string }
  spec: {
    matchConstraints: { resourceRules: { operations: string[] }[]; objectSelector?: object }
    matchConditions?: object[]
    validations: { expression: string; message?: string }[]
    autogen?: object
  }
}

/** Does what the warnings about unmatched requests say, and returns the policies of the file. */
export function followAdvice(
  written: AdvisedPolicy,
  warnings: readonly { path: string; message: string }[],
): AdvisedPolicy[] {
  const policy = structuredClone(written)
  const added = warnings.flatMap(({ path, message }, at) => {
    const find = (pattern: RegExp) => pattern.exec(message)?.[1]
    const rule = parse(find(/(\{apiGroups.*?\})/) ?? '')
    const { resourceRules } = policy.spec.matchConstraints
    if (message.includes(': add the rule')) resourceRules.push(rule)
    if (message.includes(': add UPDATE'))
      resourceRules[Number(/\d+/.exec(path))]?.operations.push('UPDATE')
    const metadata = { ...written.metadata, name: `${written.metadata.name}-${at}` }
    if (!message.includes(': copy the policy')) return []
    const { spec } = structuredClone(written)
    spec.matchConstraints.resourceRules = [rule]
    if (message.includes('keep only'))
      spec.validations = spec.validations.filter((_, n) => message.includes(`validations[${n}]`))
    const [, selection, field = ''] = /write (\S+) for ([\w.]+)/.exec(message) ?? []
    for (const each of selection ? spec.validations : [])
      each.expression = each.expression.replaceAll(field, `${selection}`)
    if (message.includes('remove its objectSelector')) delete spec.matchConstraints.objectSelector
    const expression = find(/match condition "(.*)"/)
    if (expression)
      spec.matchConditions = [...(spec.matchConditions ?? []), { name: 'changed', expression }]
    if (message.includes('remove spec.autogen')) delete spec.autogen
    return [{ ...written, metadata, spec }]
  })
  return [policy, ...added]
}
