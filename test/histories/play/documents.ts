// Writes a project's policies and exceptions. The image policies start from those of `init`.
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { renderPolicy, SIGNING_KEY } from '#cli/common/sample-policies/init.ts'
import { renderUnsigned } from '#cli/common/sample-policies/signer-policy.ts'
import { printedBlock } from '#test/fakes/block.ts'
import type {
  Block,
  Check,
  Config,
  Exception,
  Files,
  ImagePolicy,
  Key,
  NameTest,
  ObjectNameTest,
  Policy,
  Rewrite,
  Rule,
} from '../history.ts'
import { CACHE, ORIGIN } from '../names.ts'
import { getHome, listPolicies } from '../rules.ts'
import { HOUR_MS } from './clock.ts'
import { getDigest, KEYS, withDigests } from './images.ts'
import { VENDOR_CA } from './notary.ts'
import { CLAIMS } from './registries.ts'

const SIGNER = parse(renderPolicy({})).spec
const DEFAULT_DENY = parse(renderDefaultDeny()).spec

const ON_PODS = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE', 'UPDATE'] }
const ONLY_PODS = { resourceRules: [{ ...ON_PODS, resources: ['pods'] }] }
const PODS_AND_DEBUG = {
  resourceRules: [{ ...ON_PODS, resources: ['pods', 'pods/ephemeralcontainers'] }],
}

/** A policy that names only Pods gets Kyverno's autogen, which rewrites the first of these. */
const OF_POD = 'object.spec.containers'
const OF_ANY_KIND =
  'object.?spec.containers.or(object.?spec.template.spec.containers).or(object.?spec.jobTemplate.spec.template.spec.containers).orValue([])'

const IS_STRICT = "object.metadata.?labels.strict.orValue('') == 'yes'"

function writeTest({ has, isNegated, ignoresDigest }: NameTest, image = 'c.image'): string {
  const tests: Record<string, string> = {
    shop: `startsWith('${ORIGIN}')`,
    latest: "endsWith(':latest')",
    version: "matches(':[0-9.]+$')",
    digest: "contains('@')",
  }
  const name = ignoresDigest ? `${image}.split('@')[0]` : image
  return `${isNegated ? '!' : ''}${name}.${tests[has] ?? withDigests(`endsWith('@${has}')`)}`
}

function writeObjectNameTest({ startsWith, isWhole, isNegated, reads }: ObjectNameTest) {
  const ways = { 'request.name': "request.?name.orValue('')", 'without .?': 'object.metadata.name' }
  const name = reads ? ways[reads] : "object.metadata.?name.orValue('')"
  const test = isWhole ? `${name} == '${startsWith}'` : `${name}.startsWith('${startsWith}')`
  return { name: 'object-name', expression: isNegated ? `!(${test})` : test }
}

/** A policy names its attestors by their order, so two policies have the same name for different keys. */
function writeCheck(check: Check, attestors: readonly Key[]): string {
  const by = (keys: Key[]) =>
    `[${keys.map((key) => `attestors.key${attestors.indexOf(key)}`).join(', ')}]`
  if ('maybeSignedBy' in check) return `verifyImageSignatures(image, ${by(listKeys(check))}) >= 0`
  if ('signedBy' in check) return `verifyImageSignatures(image, ${by(check.signedBy)}) > 0`
  if ('notSignedBy' in check) return `verifyImageSignatures(image, ${by([check.notSignedBy])}) == 0`
  const { passed: claim, maxDays } = check
  const { passed, date } = CLAIMS[claim]
  const predicate = `extractPayload(image, attestations.${claim}).predicate`
  const isRecent = `time.now() - timestamp(${predicate}.${date}) < duration('${maxDays! * 24}h')`
  return [
    `verifyAttestationSignatures(image, attestations.${claim}, ${by(listKeys(check))}) > 0`,
    `${predicate}.${passed}`,
    ...(maxDays ? [isRecent] : []),
  ].join(' && ')
}

function listKeys(check: Check): Key[] {
  if ('passed' in check) return [check.passed === 'provenance' ? 'builder' : 'scanner']
  return Object.values(check).flat()
}

const NOT_ROOT = "getImageData(image).config.config.User != 'root'"

function writeImagePolicy(policy: ImagePolicy, { isPlain }: Config) {
  const { images, checks, digests, extracts, checksOnly, every, hasVariable } = policy
  const keys = [...new Set(checks.flatMap(listKeys))]
  const attestors = keys.map((name, at) => {
    if (name === 'vendor') return { name: `key${at}`, notary: { certs: { value: VENDOR_CA } } }
    const key = name === 'release' ? { kms: SIGNING_KEY } : { data: KEYS[name].pem }
    return { name: `key${at}`, cosign: { key, ctlog: { insecureIgnoreTlog: true } } }
  })
  const claims = new Set(checks.flatMap((check) => ('passed' in check ? [check.passed] : [])))
  const [first = '', ...others] = checks.map((check) => writeCheck(check, keys))
  const unsigned = /^verifyImage.* > 0$/.test(first) ? first.replace('> 0', '== 0') : `!(${first})`
  const all = 'images.map(name, images[name]).flatten()'
  const listed = extracts ? 'images.chosen' : all
  const checked = checksOnly ? `${listed}.filter(image, ${writeTest(checksOnly, 'image')})` : listed
  const chosen =
    extracts && `${writeContainers(policy)}.filter(c, ${writeTest(extracts)}).map(c, c.image)`
  return {
    ...SIGNER,
    matchImageReferences: images.map((glob) => ({
      glob: hasVariable ? glob.replace(/^[^/]*/, '$${REGISTRY}') : glob,
    })),
    images: [
      ...((policy.isForReviews || isPlain) && !extracts ? [] : SIGNER.images),
      ...(chosen ? [{ name: 'chosen', expression: chosen }] : []),
    ],
    attestors,
    attestations: [...claims].map((name) => ({ name, intoto: { type: CLAIMS[name].type } })),
    variables: [
      { name: 'unsigned', expression: renderUnsigned([unsigned]).replace(all, () => checked) },
    ],
    validations: [
      ...SIGNER.validations,
      ...others.map((test) => ({ expression: `${checked}.all(image, ${test})` })),
      ...(every ? [{ expression: `${all}.all(image, ${writeTest(every, 'image')})` }] : []),
      ...(policy.forbidsRoot ? [{ expression: `${all}.all(image, ${NOT_ROOT})` }] : []),
    ],
    validationConfigurations: {
      required:
        !extracts &&
        !checksOnly &&
        checks.some((check) => 'signedBy' in check || 'passed' in check),
      mutateDigest: digests === undefined,
      verifyDigest: digests !== 'not needed',
    },
  }
}

const hasAutogen = ({ kind, leavesOut }: Policy) =>
  kind === 'rule' ||
  kind === 'rewrite' ||
  leavesOut === 'debug' ||
  leavesOut === 'rules for workloads'

const writeContainers = (policy: Policy) => (hasAutogen(policy) ? OF_POD : OF_ANY_KIND)

const NO_SCALING = {
  matchConstraints: {
    resourceRules: [
      { ...ON_PODS, apiGroups: ['apps'], resources: ['deployments', 'deployments/scale'] },
    ],
  },
  validations: [{ expression: 'has(object.spec.template)' }],
}

function writeRule({ every, readsDebug, needsFunctions, isCostly, forbidsScaling }: Rule) {
  if (forbidsScaling) return NO_SCALING
  const tested = readsDebug ? `(${OF_POD} + object.spec.?ephemeralContainers.orValue([]))` : OF_POD
  const tests = [
    every ? `${tested}.all(c, ${writeTest(every)})` : IS_STRICT,
    ...(needsFunctions ? ["time.now() > timestamp('2000-01-01T00:00:00Z')"] : []),
    ...(isCostly
      ? [`${OF_POD}.all(a, ${OF_POD}.all(b, a.name != b.name || a.image == b.image))`]
      : []),
  ]
  return { matchConstraints: ONLY_PODS, validations: tests.map((expression) => ({ expression })) }
}

function writeRewrite(_: Rewrite) {
  const containers = `${OF_POD}.filter(c, c.image.startsWith('${ORIGIN}')).map(c, Object.spec.containers{name: c.name, image: c.image.replace('${ORIGIN}', '${CACHE}', 1)})`
  const expression = `Object{spec: Object.spec{containers: ${containers}}}`
  return {
    matchConstraints: ONLY_PODS,
    mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
  }
}

const blocks = new Map<string, object>()

function writeBlock({ build, repositories }: Block) {
  const key = `${build} ${repositories}`
  if (!blocks.has(key)) blocks.set(key, printedBlock([getDigest(build)], repositories).spec)
  return blocks.get(key)
}

function writeSpec(policy: Policy, config: Config) {
  if (policy.kind === 'image policy') return writeImagePolicy(policy, config)
  if (policy.kind === 'rule') return writeRule(policy)
  if (policy.kind === 'rewrite') return writeRewrite(policy)
  if (policy.kind === 'block')
    return { ...writeBlock(policy), ...(config.isPlain && { images: [] }) }
  return {
    ...DEFAULT_DENY,
    ...(policy.pins && { validationConfigurations: { required: true } }),
    ...((policy.isForReviews || config.isPlain) && { images: [] }),
  }
}

function getKind({ kind, inShop }: Policy): string {
  const kinds: Record<string, string> = { rule: 'ValidatingPolicy', rewrite: 'MutatingPolicy' }
  return `${inShop === 'namespaced' ? 'Namespaced' : ''}${kinds[kind] ?? 'ImageValidatingPolicy'}`
}

function writeScope(policy: Policy, spec: ReturnType<typeof writeSpec>, { isPlain }: Config) {
  const { kind, inShop, ifStrict, ifAny, ifNamed, leavesOut, timeoutSeconds } = policy
  const isOfImages = kind !== 'rule' && kind !== 'rewrite'
  const rules = leavesOut === 'debug' ? ONLY_PODS : PODS_AND_DEBUG
  const inShopBy = {
    'by name': { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } },
    'by label': { matchExpressions: [{ key: 'zone', operator: 'In', values: ['prod'] }] },
    namespaced: undefined,
  }
  const strict =
    ifStrict === 'by condition'
      ? IS_STRICT
      : "has(object.metadata.labels) && object.metadata.labels.strict == 'yes'"
  const isAsOfInit = (!isPlain || kind === 'block') && !policy.isForReviews
  // Autogen would have the condition read the name of the template, which has none.
  const named =
    ifNamed && hasAutogen(policy) ? { ...ifNamed, reads: 'request.name' as const } : ifNamed
  const matchConditions = [
    ...(isAsOfInit && spec.matchConditions ? spec.matchConditions : []),
    ...(ifStrict?.endsWith('condition') ? [{ name: 'strict', expression: strict }] : []),
    ...(ifAny
      ? [{ name: 'names', expression: `${writeContainers(policy)}.exists(c, ${writeTest(ifAny)})` }]
      : []),
    ...(named ? [writeObjectNameTest(named)] : []),
  ]
  return {
    ...(kind !== 'rewrite' && { validationActions: [policy.isOnTrial ? 'Audit' : 'Deny'] }),
    failurePolicy: policy.failsOpen ? 'Ignore' : 'Fail',
    matchConstraints: {
      ...(isOfImages && leavesOut ? rules : spec.matchConstraints),
      namespaceSelector: inShop && inShopBy[inShop],
      ...(ifStrict === 'by selector' && { objectSelector: { matchLabels: { strict: 'yes' } } }),
    },
    matchConditions,
    ...(leavesOut === 'workloads' && { autogen: { podControllers: { controllers: [] } } }),
    ...(timeoutSeconds && { webhookConfiguration: { timeoutSeconds } }),
  }
}

function writePolicy(policy: Policy, config: Config) {
  const spec = writeSpec(policy, config)
  const has = (member: string) => member in policy
  const namesSigner = has('namesSigner') && JSON.stringify(policy).includes('provenance')
  const annotations = {
    ...(namesSigner && { 'countersign.dev/signer': 'provenance' }),
    ...(has('eachPlatform') && { 'countersign.dev/platforms': 'each' }),
    ...(has('allowsUnverified') && { 'countersign.dev/allow-unverified-images': 'true' }),
    ...(policy.kind === 'block' && { 'countersign.dev/block': 'true' }),
  }
  const namespace = policy.inShop === 'namespaced' ? 'shop' : undefined
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: getKind(policy),
    metadata: { name: policy.name, namespace, annotations },
    spec: { ...spec, ...writeScope(policy, spec, config) },
  }
}

/** An exception is left out once all of its policies are gone. */
function writeException(exception: Exception, files: Files, start: number) {
  const { name, namespace, images, ifStrict, ifEvery, ifNamed, endsAfterHours } = exception
  const policyRefs = listPolicies(files)
    .filter((each) => exception.policies.includes(each.name))
    .filter(({ inShop }) => inShop !== 'namespaced' || getHome(exception) === 'shop')
    .map((each) => ({ name: each.name, kind: getKind(each) }))
  const matchConditions = [
    ...(namespace
      ? [{ name: 'namespace', expression: `request.namespace == '${namespace}'` }]
      : []),
    ...(ifStrict ? [{ name: 'strict', expression: IS_STRICT }] : []),
    ...(ifEvery ? [{ name: 'names', expression: `${OF_POD}.all(c, ${writeTest(ifEvery)})` }] : []),
    ...(ifNamed ? [writeObjectNameTest(ifNamed)] : []),
  ]
  const expiresAt = endsAfterHours && new Date(start + endsAfterHours * HOUR_MS).toISOString()
  const document = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace: getHome(exception) },
    spec: { policyRefs, matchConditions, images: images?.map(withDigests), expiresAt },
  }
  return policyRefs.length > 0 ? [document] : []
}

/** @param start when the history has begun, in epoch milliseconds */
export function writeDocuments(files: Files, start: number): object[] {
  // Their names sort first, because a shortcut that keeps the first few policies would otherwise keep those in use.
  const vendors = Array.from({ length: files.config.vendors ?? 0 }, (_, at): ImagePolicy => {
    const [name, checks] = [`acme-${at}`, [{ signedBy: ['second' as const] }]]
    return { kind: 'image policy', name, images: [`vendors.example.com/${name}/*`], checks }
  })
  return [...files.documents, ...vendors].flatMap((each): object[] =>
    each.kind === 'exception'
      ? writeException(each, files, start)
      : [writePolicy(each, files.config)],
  )
}
