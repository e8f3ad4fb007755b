import { CONTAINER_LISTS } from '#shared/admission/workloads.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { getsAutogen } from '#shared/policy/compile/autogen.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { UNFINISHED_MIGRATION } from '#shared/policy/compile/notes.ts'
import { annotateProvenance } from '#shared/policy/compile/signer-annotation.ts'
import type { LoadOptions } from '#shared/policy/document/options.ts'
import { contradiction } from '#shared/policy/document/unmatchable.ts'
import { printable } from '#shared/text.ts'
import { kubernetesYaml } from '#shared/tools/kubernetes-yaml.ts'
import { DemandWriter } from './demands.ts'
import { indented, not, quoted } from './expression.ts'
import type { MigrationNote, Origin } from './notes.ts'
import { failClosed, type MigratedAttestor, needsSignature, type PolicyPlan } from './plan.ts'
import { given } from './signers.ts'
import { resourceRules } from './workloads.ts'

/** A policy that loads. */
export interface WrittenPolicy {
  text: string
  attestors: readonly MigratedAttestor[]
}

/**
 * Writes a plan as YAML and loads it. An attestor that fails to load verifies nothing; any other
 * error leaves the policy unwritten. Both are reported at the plan's origin.
 */
export async function writePolicy(
  plan: PolicyPlan,
  options: LoadOptions,
): Promise<WrittenPolicy | undefined> {
  const isIdle = Object.values(plan.conditions).some(({ cel }) => cel === 'false')
  if (isIdle || contradiction(plan.namespaceSelector, plan.namespace) !== undefined) {
    return plan.origin.report('omitted', 'this applies to no workload that is created or updated')
  }
  const unusable = new Set<MigratedAttestor>()
  for (;;) {
    const writer = new DemandWriter(unusable)
    const body = compact(kubernetesYaml(toDocument(plan, writer)))
    const { errors } = await loadPolicies([{ name: plan.name, text: body }], options)
    const attestors = writer.attestors.map(({ planned }) => planned)
    if (errors.length === 0)
      return { text: `${formatHeader(plan.title, plan.origin)}${body}`, attestors }
    const before = unusable.size
    for (const { path, message } of errors) {
      const attestor = attestors[Number(/^spec\.attestors\[(\d+)]/.exec(path)?.[1])]
      if (attestor === undefined || unusable.has(attestor)) continue
      unusable.add(attestor)
      failClosed(attestor.origin, message)
    }
    if (unusable.size > before) continue
    for (const { path, message } of errors) {
      plan.origin.report(
        'omitted',
        `the policy would not load, because of an error in ${path}: ${message}`,
      )
    }
    return undefined
  }
}

/** Puts each list of the resource rules on one line. Their items never need quotes. */
export function compact(yaml: string): string {
  return yaml.replaceAll(/^ {4}(r|excludeR)esourceRules:\n( {6}.*\n)+/gm, (rules) =>
    rules.replaceAll(/:\n((?: {10}- .*\n)+)/g, (_, items: string) => {
      return `: [${items.replaceAll(/^ +- /gm, '').trim().replaceAll('\n', ', ')}]\n`
    }),
  )
}

function toDocument(plan: PolicyPlan, writer: DemandWriter): object {
  const { name, namespace, annotations } = plan
  const checks = plan.checks
    .map(({ demand, message }) => ({ cel: writer.cel(demand), demand, message }))
    .filter(({ cel }) => cel !== 'true')
  const failing = checks.map((_, index) => `failing${checks.length > 1 ? index + 1 : ''}`)
  const isClosed = plan.origin.notes.some(({ level }) => level === 'closed')
  const validations = checks.map(({ cel, message }, index) => {
    const text = isClosed && cel === 'false' ? UNFINISHED_MIGRATION : message
    return {
      expression: `variables.${failing[index]}.size() == 0`,
      messageExpression: `${quoted(`${text}: `)} + variables.${failing[index]}.join(', ')`,
    }
  })
  const variables = checks.map(({ cel }, index) => ({
    name: failing[index],
    expression: filtered('variables.images', not(cel)),
  }))
  const conditions = Object.entries(plan.conditions).filter(([, { cel }]) => cel !== 'true')
  const images = [...CONTAINER_LISTS, ...(plan.hasVolumes ? ['volumes'] : [])].map(
    (list) => `images.${list}`,
  )
  const all = images.join(' + ')
  const selected = plan.filter === undefined ? all : filtered(`(${all})`, plan.filter)
  const attestations = writer.attestations.map(({ name, fields }) => ({ name, ...fields }))
  // Default deny counts no namespaced policy, and no attestation beside a required signature.
  const mayCount = namespace === undefined && !checks.some(({ demand }) => needsSignature(demand))
  const signer = mayCount && annotateProvenance(attestations)
  const rules = resourceRules(plan.kinds)
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: `${namespace === undefined ? '' : 'Namespaced'}ImageValidatingPolicy`,
    metadata: given({ name, namespace, annotations: given({ ...annotations, ...signer }) }),
    spec: given({
      validationActions: plan.actions,
      failurePolicy: plan.failurePolicy,
      autogen: getsAutogen(rules) ? { podControllers: { controllers: [] } } : undefined,
      matchConstraints: given({
        namespaceSelector: plan.namespaceSelector,
        resourceRules: rules,
      }),
      matchConditions: filled(conditions.map(([name, { cel }]) => ({ name, expression: cel }))),
      matchImageReferences: plan.references,
      images: plan.hasVolumes && [{ name: 'volumes', expression: IMAGE_VOLUMES }],
      credentials: plan.credentials,
      validationConfigurations: plan.digests,
      attestors: writer.attestors.map(({ name, planned }) => ({ name, ...planned.fields })),
      attestations: filled(attestations),
      variables: filled(variables) && [{ name: 'images', expression: selected }, ...variables],
      validations: filled(validations) ?? [{ expression: 'true' }],
    }),
  }
}

function filtered(list: string, condition: string): string {
  return condition === 'true' ? list : `${list}.filter(ref,\n${indented(condition)})`
}

export function filled<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length > 0 ? list : undefined
}

/** The first words of each file in `policies/`, by which a later run recognizes its output. */
export const HEADER_START = 'Migrated from '

/** The comments at the top of a file. */
export function formatHeader(title: string, origin: Origin) {
  const { file, line } = origin.place
  const lines = new Set([
    `${HEADER_START}${title}, ${file}:${line}`,
    ...origin.notes.map(formatNote),
  ])
  return [...lines].map(comment).join('')
}

/** A note on one line, as compilers write them. */
export function formatNote({ file, line, column, level, path, message }: MigrationNote): string {
  const place = line > 0 ? `${file}:${line}:${column}` : file
  return printable(
    `${place}: ${level}: ${path === '' ? '' : `${path}: `}${message}`,
    Number.POSITIVE_INFINITY,
  )
}

/** A line break from the input must not end the comment. */
function comment(text: string): string {
  return `# ${printable(text, Number.POSITIVE_INFINITY).replaceAll(/(?=.{97})(.{40,96}) /g, '$1\n#   ')}\n`
}
