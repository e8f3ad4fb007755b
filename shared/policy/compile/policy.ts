import { sha256, toHex, utf8 } from '../../bytes.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { valueAt } from '../../json/fields.ts'
import { isRecord } from '../../json.ts'
import { quote } from '../../truncate.ts'
import {
  allowsUnverified,
  notaryRevocation,
  signaturePredicates,
  verifiesEachPlatform,
} from '../document/annotations.ts'
import { checkCredentials } from '../document/credentials.ts'
import { listExpressions } from '../document/expressions.ts'
import { addMisspelledIdentityNotes, readNotaryIdentities } from '../document/notary-identities.ts'
import type { LoadOptions } from '../document/options.ts'
import type { SourceObject } from '../document/read.ts'
import { isJsonMode, type PolicyDocument, readPolicy } from '../document/schema.ts'
import { addCloudLoginNotes, readAllKeyVersions } from '../document/service-keys.ts'
import { addNote, Diagnostics, formatPath, own, type Path } from '../document/shape.ts'
import { addUnmatchableErrors } from '../document/unmatchable.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  isNamespacedKind,
  isValidatingKind,
  type PolicyKind,
} from '../types.ts'
import { checkAbsences } from './absent-signatures.ts'
import { assemble } from './assemble.ts'
import { addAttestorNotes, addExpiryNotes, addRevocationNotes } from './attestor-notes.ts'
import { type AttestorContext, compileAttestors, policyHash } from './attestors.ts'
import { AUTOGEN_TEMPLATES, type AutogenVariant, autogenVariants } from './autogen.ts'
import { markBlock } from './block-form.ts'
import { addCertificateNotes } from './certificate-notes.ts'
import { coverDebugging } from './debug-rule.ts'
import { requestEnvironment } from './environment.ts'
import { compileExpressions } from './expressions.ts'
import { addFieldNotes, listWritten } from './field-notes.ts'
import { checkMatching, type Found } from './match-notes.ts'
import { addMutatingNotes, allowUnverified, listMutatingVariants } from './mutating.ts'
import {
  addAttestationNotes,
  addAutogenNotes,
  addCredentialNotes,
  addMigrationNotes,
  addVolumeNotes,
  addWholeObjectNotes,
} from './notes.ts'
import type { ExpressionOptions } from './policy-environments.ts'
import { addSignerAttestations, readSignerAttestations } from './signer-annotation.ts'
import { addValidatingNotes } from './validating-notes.ts'
import { addVersionErrors } from './version-errors.ts'
import { addVolumeList } from './volume-list.ts'

const POD_FIELDS = /(object|oldObject)\.(spec|metadata)(?!\.namespace(?!\w))/g

/** Kyverno's message, which names its own flag, followed by the equivalent config setting. */
const NO_HTTP = new Map([
  [
    'http',
    'Forbidden: http.* is not allowed in namespaced policies; set --allowHTTPInNamespacedPolicies to enable (http.namespacedPolicies: true in the config, which lets every namespaced policy send data to the hosts of http.allow)',
  ],
])

/**
 * Compiles a policy and its autogen variants, without exceptions. Empty if the policy is invalid or
 * switched off. `source` is `file.yaml:12`.
 */
export async function compilePolicy(
  { value, path }: SourceObject,
  kind: PolicyKind,
  source: string,
  options: LoadOptions,
  found: Found,
): Promise<CompiledPolicy[]> {
  const { errors, notes } = found
  const specPath = [...path, 'spec']
  const compileOptions = compileOptionsFor(value, kind, options)
  const document = readPolicy(value, path, errors, kind, options)
  const compiled = await compileExpressions(own(value, 'spec'), specPath, errors, compileOptions)
  if (document === undefined) return []
  const { spec } = document
  if (spec.credentials !== undefined && options.registries !== undefined) {
    checkCredentials(spec.credentials, [...specPath, 'credentials'], options.registries, errors)
  }
  const shared: Annotated = {
    predicateTypes: signaturePredicates(value, path, errors),
    allKeyVersions: readAllKeyVersions(value, spec, path, errors),
    revocation: notaryRevocation(value, path, errors),
    identities: readNotaryIdentities(value, spec, path, errors),
  }
  const isAllowed = isMutatingKind(kind) && allowsUnverified(value, path, errors)
  const isPerPlatform = verifiesEachPlatform(value, kind, path, errors)
  const builder = { source, specPath, shared, isPerPlatform, options, compileOptions, errors }
  addUnmatchableErrors(document, compiled, specPath, errors)
  addVersionErrors(document, specPath, errors)
  const policy = await build(document, compiled, builder)
  const signers = policy && readSignerAttestations(value, policy, path, errors)
  if (errors.count > 0 || policy === undefined) return []
  const annotate = (all: readonly CompiledPolicy[]) =>
    Promise.all(
      all.map((each) => (isAllowed ? allowUnverified(each) : addSignerAttestations(each, signers))),
    )
  if (spec.evaluation?.admission?.enabled === false) {
    const at = [...specPath, 'evaluation', 'admission', 'enabled']
    if (policy.background !== false && !isMutatingKind(kind) && !isJsonMode(value)) {
      addNote(notes, at, 'the policy is switched off at admission, so only an audit evaluates it')
      return annotate(await compileForBackground(coverDebugging(policy), value, document, builder))
    }
    const more = spec.evaluation.mutateExisting?.enabled
      ? ', and existing objects are not mutated'
      : ''
    addNote(notes, at, `the policy is switched off at admission${more}, so it is not loaded`)
    return []
  }
  if (!isNamespacedKind(kind) && valueAt(value, 'metadata', 'namespace')) {
    // Default deny counts no namespaced policy, so that kind would stop a signer's images.
    const limit = isImagePolicy(policy)
      ? 'replace it with a matchConstraints.namespaceSelector on kubernetes.io/metadata.name'
      : `use the kind Namespaced${kind}`
    const message = `this field is ignored, and the policy applies to the whole cluster: remove it, or ${limit} if it should apply only in that namespace`
    addNote(notes, [...path, 'metadata', 'namespace'], message)
  }
  const variants = isJsonMode(value) ? [] : variantsOf(own(value, 'spec'), kind)
  if (isImagePolicy(policy)) {
    if (options.needsSeal && !isJsonMode(value)) checkAbsences(policy, specPath, found)
    addCredentialNotes(spec, specPath, notes)
    addVolumeNotes(policy, options, specPath, notes)
    addMigrationNotes(policy, specPath, notes)
  } else if (isMutatingKind(kind)) addMutatingNotes(policy, spec, specPath, notes)
  else addValidatingNotes(policy, own(value, 'spec'), specPath, notes)
  addAutogenNotes(spec, variants.length > 0, specPath, notes)
  if (policy.verifyDigest && variants.some(({ config }) => config === 'extract')) {
    const message =
      'the tags of custom workloads are not pinned, so verifyDigest denies them: write digests into their templates, or remove them from this list, so that only their Pods are pinned and verified'
    addNote(notes, [...specPath, 'autogen', 'podControllers', 'controllers'], message)
  }
  const written = listWritten(own(value, 'spec'), specPath, compiled)
  if (!isMutatingKind(kind) && variants.some(({ config }) => config !== 'extract'))
    addWholeObjectNotes(written, notes)
  checkMatching(policy, specPath, found)
  if (!isJsonMode(value))
    addFieldNotes(written, policy.matchConstraints.resourceRules, policy, notes)
  addAttestorNotes(spec, specPath, compiled, notes)
  if (options.now !== undefined) addExpiryNotes(policy, options.now, specPath, notes)
  await addCertificateNotes(spec, policy, specPath, notes)
  addAttestationNotes(spec, specPath, notes)
  addCloudLoginNotes(spec, options.cloudsWithoutLogin ?? [], specPath, notes)
  addRevocationNotes(policy, shared.revocation, specPath, notes)
  addMisspelledIdentityNotes(value, path, notes)
  const policies = [coverDebugging(await markBlock(policy, { value, path }, notes))]
  for (const variant of variants) {
    const compiledVariant = await compileVariant(value, variant, document, builder)
    if (compiledVariant !== undefined) policies.push(compiledVariant)
  }
  return errors.count > 0 ? [] : annotate(policies)
}

/**
 * Compiles the variants of a policy that only audits evaluate. A variant that does not compile is
 * left out: a policy that denies nothing must not stop a deployment, and the audit still evaluates
 * the Pods.
 */
async function compileForBackground(
  policy: CompiledPolicy,
  value: Record<string, unknown>,
  document: PolicyDocument,
  builder: Builder,
): Promise<CompiledPolicy[]> {
  const policies = [policy]
  for (const variant of variantsOf(own(value, 'spec'), policy.kind)) {
    const errors = new Diagnostics()
    const compiled = await compileVariant(value, variant, document, { ...builder, errors })
    if (compiled !== undefined) policies.push(compiled)
  }
  return policies.map((each) => ({ ...each, admission: false, validationActions: ['Audit'] }))
}

/** Takes the spec as written, because Kyverno's autogen works on it without our defaults. */
export function variantsOf(spec: unknown, kind: PolicyKind): readonly AutogenVariant[] {
  if (isMutatingKind(kind)) return listMutatingVariants(spec)
  const variants = autogenVariants(spec, requestEnvironment().macros)
  return isImagePolicy({ kind }) ? variants : variants.map((each) => replaceAsText(spec, each))
}

function compileOptionsFor(
  value: unknown,
  kind: PolicyKind,
  { httpInNamespacedPolicies = false }: LoadOptions,
): ExpressionOptions {
  const isNamespaced = isNamespacedKind(kind)
  const isRestricted = isNamespaced && !httpInNamespacedPolicies
  return {
    isJson: isJsonMode(value),
    isNamespaced,
    isValidating: isValidatingKind(kind),
    isMutating: isMutatingKind(kind),
    ...(isRestricted ? { forbidden: NO_HTTP } : {}),
  }
}

/** Attestor settings that come from the policy's annotations. */
type Annotated = Omit<AttestorContext, 'compiled'>

interface Builder {
  source: string
  specPath: Path
  shared: Annotated
  isPerPlatform: boolean
  options: LoadOptions
  compileOptions: ExpressionOptions
  errors: Diagnostics
}

/** Builds the compiled policy. Undefined if this or an earlier step reported an error. */
async function build(
  document: PolicyDocument,
  compiled: ReadonlyMap<string, CheckedExpression>,
  { source, specPath, shared, isPerPlatform, options, errors }: Builder,
): Promise<CompiledPolicy | undefined> {
  const { spec } = document
  const attestors = await compileAttestors(spec, specPath, { ...shared, compiled }, options, errors)
  if (errors.count > 0) return undefined
  const hash = await policyHash(spec, attestors, options)
  const written = assemble(document, { source, hash, attestors, compiled, specPath })
  const hasPods = isImagePolicy(written) && written.mode !== 'JSON'
  const policy = hasPods ? await addVolumeList(written) : written
  if (!isPerPlatform) return policy
  // The annotation is outside the spec, so it is added to the hash here.
  return { ...policy, isPerPlatform, hash: toHex(await sha256(utf8(`${hash} each platform`))) }
}

/** Compiles an autogen variant. Undefined on errors, which point at the original expressions. */
async function compileVariant(
  value: Record<string, unknown>,
  variant: AutogenVariant,
  { kind }: PolicyDocument,
  builder: Builder,
): Promise<CompiledPolicy | undefined> {
  const { specPath, options, compileOptions, errors } = builder
  const found = new Diagnostics()
  const path = specPath.slice(0, -1)
  const document = readPolicy({ ...value, spec: variant.spec }, path, found, kind, options)
  const compiled = await compileExpressions(variant.spec, specPath, found, compileOptions)
  const policy =
    document === undefined
      ? undefined
      : await build(document, compiled, { ...builder, errors: found })
  const controllers = variant.targets.map(({ resource }) => resource).join(', ')
  const sources = new Map(
    listExpressions(variant.spec, specPath).map((each) => [formatPath(each.path), each.source]),
  )
  for (const error of found.found) {
    const source = sources.get(formatPath(error.path))
    const where = source === undefined ? '' : `, where it is ${quote(source, 200)}`
    // Drop the offset: it refers to the rewritten expression, which is not in the file.
    const { offset, ...rest } = error
    errors.report({ ...rest, message: `for ${controllers}${where}: ${error.message}` })
  }
  return policy === undefined ? undefined : { ...policy, autogen: variant.config }
}

/**
 * The variant of a ValidatingPolicy. Kyverno replaces `object.spec` and `object.metadata` as text in
 * the whole spec, messages included, and leaves other spellings such as `object.?spec` alone.
 * Policies in use rely on both, so the syntax tree is not used here.
 */
function replaceAsText(written: unknown, variant: AutogenVariant): AutogenVariant {
  if (variant.config === 'extract' || !isRecord(written)) return variant
  const template = AUTOGEN_TEMPLATES[variant.config].join('.')
  const text = JSON.stringify(written).replace(POD_FIELDS, `$1.${template}.$2`)
  const { matchConstraints } = variant.spec
  return { ...variant, spec: { ...JSON.parse(text), matchConstraints } }
}
