import { onTestFinished } from 'vitest'
import { CONFIG } from '#test/cli/commands/saved-project.ts'
import { type Files, scratch } from '#test/cli/commands/simulate/scratch.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'

export const IGNORING = 'ignoreOtherKinds: true\n'

/** Denies `POD`, with its own name as the message. */
export const rule = (name: string) =>
  validatingDocument(
    { validations: [{ expression: '!object.spec.?hostNetwork.orValue(false)', message: name }] },
    name,
  )

/** The policy `a`, which denies `POD` unless that is in the namespace that a Flux variable names. */
export function withVariable({ isLiteral = false } = {}) {
  const { metadata, spec, ...rest } = rule('a')
  const annotations = isLiteral ? { 'kustomize.toolkit.fluxcd.io/substitute': 'disabled' } : {}
  const matchConditions = [{ name: 'other', expression: `request.namespace != '\${NAMESPACE}'` }]
  return { ...rest, metadata: { ...metadata, annotations }, spec: { ...spec, matchConditions } }
}

export const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop' },
  spec: { hostNetwork: true, containers: [{ name: 'web', image: 'registry.test/web:1' }] },
}

export const EXCEPTION = {
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'exempt', namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ValidatingPolicy', name: 'a' }],
    matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }],
  },
}

export const kustomization = (resources: string[], more: object = {}) => [
  { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', resources, ...more },
]

export const kyvernoTest = (more: object = {}) => [
  {
    apiVersion: 'cli.kyverno.io/v1alpha1',
    kind: 'Test',
    policies: ['../a.yaml'],
    resources: ['pod.yaml'],
    results: [{ policy: 'a', kind: 'Pod', resources: ['web'], result: 'fail' }],
    ...more,
  },
]

export const chainsawTest = (...operations: object[]) => [
  {
    apiVersion: 'chainsaw.kyverno.io/v1alpha1',
    kind: 'Test',
    spec: { steps: [{ try: operations }] },
  },
]

export const AUDITING = {
  target: { kind: 'ValidatingPolicy', name: 'a' },
  patch: '[{ "op": "add", "path": "/spec/validationActions", "value": ["Audit"] }]',
}

export const LISTED: Files = {
  'a.yaml': [rule('a')],
  'kustomization.yaml': kustomization(['a.yaml']),
}

export const TESTS: Files = { 'tests/kyverno-test.yaml': kyvernoTest(), 'tests/pod.yaml': [POD] }

export const TEST_EXCEPTION: Files = {
  ...TESTS,
  'tests/kyverno-test.yaml': kyvernoTest({ exceptions: ['fixture.yaml'] }),
  'tests/fixture.yaml': [EXCEPTION],
}

/** A project with these files in `policies/`, these keys in its config, and `POD` in `pod.yaml`. */
export function project(files: Files, keys = '') {
  const own = Object.entries(files).map(([name, content]) => [`policies/${name}`, content])
  return scratch({
    ...Object.fromEntries(own),
    'countersign.yaml': `${CONFIG}${keys}exceptions: { namespaces: [shop] }\n`,
    'pod.yaml': [POD],
  })
}

/** Moves to the top of an empty repository, from which no config is found. */
export function leaveProjects({ write, at }: ReturnType<typeof project>): void {
  const start = process.cwd()
  write('elsewhere/.git', '')
  process.chdir(at('elsewhere'))
  onTestFinished(() => process.chdir(start))
}
