import type { CheckedExpression } from '../../cel/types.ts'
import { toPlainGlob } from '../../image/spelling.ts'
import { moreNeverHurts } from '../analysis/signature-counts.ts'
import { toAttestations } from '../document/attestations.ts'
import { credentialNames } from '../document/credentials.ts'
import { PATCH_FIELDS } from '../document/mutations.ts'
import type { PolicyDocument } from '../document/schema.ts'
import { formatPath, type Path } from '../document/shape.ts'
import { type CompiledPolicy, getDraft, type PolicyAttestor } from '../types.ts'

/** The results of compilation that `assemble` combines with the document. */
export interface Parts {
  source: string
  hash: string
  attestors: readonly PolicyAttestor[]
  /** Checked expressions by path. */
  compiled: ReadonlyMap<string, CheckedExpression>
  specPath: Path
}

/** The compiled policy: the document with each expression's source replaced by its checked form. */
export function assemble(
  { kind, apiVersion, name, namespace, category, severity, spec }: PolicyDocument,
  parts: Parts,
): CompiledPolicy {
  const checked = (...path: (string | number)[]): CheckedExpression => {
    const found = parts.compiled.get(formatPath([...parts.specPath, ...path]))
    if (found === undefined) throw new TypeError(`no checked expression at ${formatPath(path)}`)
    return found
  }
  const named = (list: 'matchConditions' | 'images' | 'variables') =>
    spec[list].map((item, i) => ({ name: item.name, expression: checked(list, i, 'expression') }))
  const { timeoutSeconds } = spec.webhookConfiguration ?? {}
  const variables = named('variables')
  const validations = spec.validations.map(({ message, messageExpression }, i) => ({
    expression: checked('validations', i, 'expression'),
    ...(message === undefined ? {} : { message }),
    ...(messageExpression === undefined || messageExpression.trim() === ''
      ? {}
      : { messageExpression: checked('validations', i, 'messageExpression') }),
  }))
  return {
    kind,
    apiVersion,
    name,
    ...(namespace === undefined ? {} : { namespace }),
    ...(spec.evaluation?.mode === 'JSON' ? { mode: 'JSON' as const } : {}),
    hash: parts.hash,
    source: parts.source,
    failurePolicy: spec.failurePolicy,
    validationActions: spec.validationActions,
    matchConstraints: spec.matchConstraints,
    matchConditions: named('matchConditions'),
    matchImageReferences: spec.matchImageReferences.map((reference, i) =>
      reference.glob !== undefined && reference.glob !== ''
        ? { glob: toPlainGlob(reference.glob) }
        : { expression: checked('matchImageReferences', i, 'expression') },
    ),
    images: named('images'),
    variables,
    attestors: parts.attestors,
    ...(parts.attestors.some((each) => 'trustedIdentities' in getDraft(each)) && {
      hasNotaryIdentities: true,
    }),
    attestations: toAttestations(spec.attestations),
    validations,
    auditAnnotations: spec.auditAnnotations.map(({ key }, i) => ({
      key,
      valueExpression: checked('auditAnnotations', i, 'valueExpression'),
    })),
    ...(spec.mutations && {
      mutations: spec.mutations.map(({ patchType }, i) => ({
        patchType,
        expression: checked('mutations', i, PATCH_FIELDS[patchType], 'expression'),
      })),
    }),
    ...(spec.reinvocationPolicy === 'IfNeeded' && { isReinvoked: true }),
    ...(spec.evaluation?.useServerSideApply && { replacesAtomic: true }),
    ...(spec.credentials === undefined ? {} : { credentials: credentialNames(spec.credentials) }),
    moreNeverHurts: moreNeverHurts({ variables, validations }),
    ...spec.validationConfigurations,
    exceptions: [],
    ...(timeoutSeconds === undefined ? {} : { timeoutSeconds }),
    ...(spec.evaluation?.background?.enabled === false && { background: false }),
    ...(category && { category }),
    ...(severity && { severity }),
  }
}
