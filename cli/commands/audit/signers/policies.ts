import { DEFAULT_DENY_NAME, renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { WORKLOAD_MATCH } from '#cli/common/sample-policies/init.ts'
import { counted } from '#shared/numbers.ts'
import { IMAGE_VOLUMES } from '#shared/policy/analysis/image-volumes.ts'
import { isDefaultDeny } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { printable } from '#shared/text.ts'
import { takeName } from '#shared/tools/fleet/signers/names.ts'
import { type DraftPolicy, isTrusted } from '#shared/tools/fleet/signers/policies.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { oneLineYaml } from '#shared/tools/kubernetes-yaml.ts'
import { describeStatus, renderAttestor } from './text.ts'

/**
 * Renders the policies, and then the documents in `last`, as one YAML file. Text from clusters,
 * registries and certificates is escaped, so that it cannot inject YAML.
 */
export function renderPolicies(
  policies: readonly DraftPolicy[],
  { caution }: SignersReport,
  last: readonly string[],
): string {
  return `# ${caution}\n${[...policies.map(renderPolicy), ...last].join('---\n')}`
}

/**
 * Returns the default-deny policy as a document, unless the project has it already: a second one
 * would fail the images that the exceptions to the first exempt.
 */
export function draftDefaultDeny(
  own: readonly CompiledPolicy[],
  say: (line: string) => void,
): string[] {
  if (own.some((policy) => policy.name === DEFAULT_DENY_NAME && isDefaultDeny(policy))) {
    say(`the policy ${DEFAULT_DENY_NAME} is not printed, because the project has it already`)
    return []
  }
  const taken = new Set(own.map(({ name }) => name))
  return [renderDefaultDeny(takeName(DEFAULT_DENY_NAME, '-', taken))]
}

function renderPolicy(policy: DraftPolicy): string {
  const { name, annotations, repositories, credentials, attestors, others } = policy
  const { attestations, conditions } = toConditions(policy)
  const metadata = { name, ...(Object.keys(annotations).length > 0 && { annotations }) }
  const matchImageReferences = repositories.map((each) => ({ glob: `${escapeGlob(each)}:*` }))
  const lines = [
    ...others.map(
      (each) => `# Not known to pass: ${printable(`${each.image} (${describeStatus(each)})`)}`,
    ),
    'apiVersion: policies.kyverno.io/v1',
    'kind: ImageValidatingPolicy',
    toLines({ metadata }, 0),
    'spec:',
    '  validationActions: [Audit]',
    '  failurePolicy: Fail',
    WORKLOAD_MATCH.replaceAll(/^ *#.*\n/gm, ''),
    toLines({ matchImageReferences, ...(credentials && { credentials }) }, 2),
    '  images:',
    '    - name: volumes',
    '      expression: >-',
    indent(IMAGE_VOLUMES, 8),
    '  attestors:',
    ...attestors.flatMap(renderAttestor),
    ...(attestations.length > 0 ? [toLines({ attestations }, 2)] : []),
    '  variables:',
    '    - name: unsigned',
    '      expression: >-',
    '        images.map(name, images[name]).flatten().filter(image,',
    `          ${conditions.join(' &&\n          ')})`,
    '  validations:',
    '    - expression: variables.unsigned.size() == 0',
    '      message: an image is not signed by its publisher',
    `      messageExpression: '"not signed by its publisher: " + variables.unsigned.distinct().join(", ")'`,
  ]
  return `${lines.join('\n')}\n`
}

/**
 * Returns the policy's attestations, and one CEL condition for each accepted signature or
 * attestation. A condition is true if the image lacks it.
 */
function toConditions({ accepted }: DraftPolicy) {
  const taken = new Set<string>()
  const attestations: object[] = []
  const conditions = accepted.map(({ attestation, attestors }) => {
    const list = `[${attestors.map((name) => `attestors.${name}`).join(', ')}]`
    if (attestation === undefined) return `verifyImageSignatures(image, ${list}) == 0`
    const [[kind, type] = []] = Object.entries(attestation)
    const name = takeName(type?.includes('provenance') ? 'provenance' : 'attestation', '_', taken)
    attestations.push({ name, [`${kind}`]: { type } })
    return `verifyAttestationSignatures(image, attestations.${name}, ${list}) == 0`
  })
  return { attestations, conditions }
}

/** Escapes the brackets of a registry's IPv6 address, which a glob would read as a class. */
const escapeGlob = (name: string) => name.replaceAll(/[[\]]/g, '\\$&')

const toLines = (value: object, spaces: number) => indent(oneLineYaml(value), spaces)
const indent = (text: string, spaces: number) =>
  text.trimEnd().replaceAll(/^/gm, ' '.repeat(spaces))

/** Says how many images the policies cover, and names those that they do not. */
export function describeCoverage(
  policies: readonly DraftPolicy[],
  { owners }: SignersReport,
): string[] {
  const others = new Set(policies.flatMap((each) => each.others))
  const images = owners.flatMap((each) => each.images)
  const left = images.filter((each) => !isTrusted(each))
  return [
    `${counted(policies.length, 'policy', 'policies')} for ${images.length - left.length} of ${counted(images.length, 'image')}`,
    ...left.map((each) => {
      const fate = others.has(each) ? 'may fail the policy for its repository' : 'has no policy'
      return `${each.image} ${fate}: ${describeStatus(each)}`
    }),
  ]
}
