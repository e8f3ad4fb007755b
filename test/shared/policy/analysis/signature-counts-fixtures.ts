import { moreNeverHurts } from '#shared/policy/analysis/signature-counts.ts'
import { compiledPolicy, keyAttestor } from '../documents.ts'

export const V = 'verifyImageSignatures(images.containers[0], [attestors.release, attestors.audit])'

export async function verdict(
  expressions: readonly string[],
  variables: Record<string, string> = {},
): Promise<boolean> {
  const policy = await compiledPolicy({
    attestors: [keyAttestor('release'), keyAttestor('audit')],
    attestations: [{ name: 'slsa', intoto: { type: 'slsaprovenance1' } }],
    variables: Object.entries(variables).map(([name, expression]) => ({ name, expression })),
    validations: expressions.map((expression) => ({ expression })),
  })
  return moreNeverHurts(policy)
}
