import { expect, test } from 'vitest'
import type { CheckedExpression } from '#shared/cel/types.ts'
import type { CompiledPolicy, PolicyAttestor } from '#shared/policy/types.ts'
import { hashList } from '#shared/tools/webhook/verified-list/list-hash.ts'

type Whole<Value> = Value extends CheckedExpression | PolicyAttestor | string
  ? Value
  : { [Key in keyof Value]-?: Whole<Value[Key]> }

type Shallow = 'matchConstraints' | 'images' | 'schemas' | 'exceptions'

const cel = (source: string) => ({ source, ast: {}, needs: [] }) as unknown as CheckedExpression

const ADDED = {
  apiGroups: [''],
  apiVersions: ['v1'],
  operations: ['UPDATE'],
  resources: ['pods/ephemeralcontainers'],
  isAdded: true,
}

/** It has every member, so a new one is a type error here until somebody decides whether it is hashed. */
const POLICY: Whole<Omit<CompiledPolicy, Shallow>> & Required<Pick<CompiledPolicy, Shallow>> = {
  kind: 'NamespacedImageValidatingPolicy',
  mode: 'JSON',
  apiVersion: 'policies.kyverno.io/v1',
  name: 'signed',
  namespace: 'shop',
  autogen: 'defaults',
  hash: 'own',
  source: 'signed.yaml:1',
  failurePolicy: 'Fail',
  validationActions: ['Deny'],
  matchConstraints: { resourceRules: [ADDED], excludeResourceRules: [ADDED], matchPolicy: 'Exact' },
  matchConditions: [{ name: 'condition', expression: cel('1') }],
  matchImageReferences: [{ glob: '*' }, { expression: cel('2') }],
  images: [
    { name: 'extractor', expression: cel('3') },
    { name: 'imageVolumes', expression: cel('9'), isBuiltIn: true, isNamed: true },
  ],
  variables: [{ name: 'variable', expression: cel('4') }],
  attestors: [{ name: 'release', hash: 'of the key', kind: 'key' } as unknown as PolicyAttestor],
  attestations: [
    { name: 'provenance', intoto: 'slsa', isOnlyCounted: true, isRechecked: true },
    { name: 'sbom', referrer: 'spdx', isOnlyCounted: false, isRechecked: false },
  ],
  validations: [
    { expression: cel('5'), message: 'message', messageExpression: cel('6'), onDebug: [] },
  ],
  auditAnnotations: [{ key: 'key', valueExpression: cel('7') }],
  mutations: [{ patchType: 'JSONPatch', expression: cel('8') }],
  isReinvoked: true,
  replacesAtomic: true,
  allowsUnverified: true,
  isPerPlatform: true,
  isBlock: true,
  signerAttestations: ['provenance'],
  schemas: { 'example.com/v1/Thing': { type: 'object' } },
  credentials: { secrets: ['pull'], providers: ['amazon'] },
  moreNeverHurts: true,
  mutateDigest: true,
  verifyDigest: true,
  required: true,
  exceptions: [],
  timeoutSeconds: 30,
  background: false,
  admission: false,
  hasNotaryIdentities: true,
  category: 'category',
  severity: 'high',
}

const hash = (policy: object) => hashList([policy as CompiledPolicy], 'settings', [])

test('a policy with every member has the hash that clusters have stored for it', async () => {
  const ordinary = { ...POLICY, isBlock: undefined }
  const onIndex = { ...ordinary, isPerPlatform: undefined }
  expect(await hash({ ...onIndex, signerAttestations: undefined })).toBe('5fbcf9ff04d80b56adb5')
  expect(await hash(onIndex)).toBe('e562240b84e3706a1120')
  expect(await hash(ordinary)).toBe('a0725145ac38cb13a7a7')
})

test('the hash covers every member that can change a verdict', async () => {
  const whole = await hash(POLICY)
  const ignored: string[] = []
  for (const [key, value] of Object.entries(POLICY)) {
    const open = { resourceRules: [], excludeResourceRules: [] }
    const other = Array.isArray(value) ? [] : key === 'matchConstraints' ? open : undefined
    if ((await hash({ ...POLICY, [key]: other })) === whole) ignored.push(key)
  }
  expect(ignored).toEqual([
    'hash',
    'source',
    'exceptions',
    'timeoutSeconds',
    'category',
    'severity',
  ])
})
