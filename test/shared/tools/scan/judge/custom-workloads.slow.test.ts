import { expect, test } from 'vitest'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { scanFiles } from '#shared/tools/scan/judge/scan.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import { scanned, validatingPolicy, yamlOf } from '../scanned.ts'
import {
  OWN_IMAGES,
  onPods,
  PRIVILEGED,
  resource,
  rollout,
  template,
  UNPRIVILEGED,
} from '../workloads.ts'

const BAD = template(PRIVILEGED)
const FIELD = 'spec.containers[0].securityContext.privileged'
const FAILS = [`fail p spec.template.${FIELD}`]
const IMAGE = 'spec.template.spec.containers[0].image'
const MOUNT = { volumeMounts: [{ name: 'data', mountPath: '/data' }] }
const variable = (name: string) => `\${${name}}`
const FLUX = resource('kustomize.toolkit.fluxcd.io/v1 Kustomization', {
  postBuild: { substitute: { A: 'a' } },
})
const BASELINE = {
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name: 'shop', labels: { 'pod-security.kubernetes.io/enforce': 'baseline' } },
}
const QUOTA = resource('v1 ResourceQuota', { hard: { pods: '2' } })
const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
const DEFINITION = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'rollouts.argoproj.io' },
  spec: {
    group: 'argoproj.io',
    scope: 'Namespaced',
    names: { kind: 'Rollout', plural: 'rollouts' },
    versions: [{ name: 'v1alpha1', served: true, storage: true, schema: { openAPIV3Schema } }],
  },
}
const widget = (spec: object) => resource('example.com/v1 Widget', spec)
const triggered = (container: object = {}) =>
  resource('apps.openshift.io/v1 DeploymentConfig', {
    template: template({ image: ' ', ...container }),
    triggers: [{ type: 'ImageChange', imageChangeParams: { containerNames: ['web'] } }],
  })
const knative = (container: object) =>
  resource('serving.knative.dev/v1 Service', {
    template: {
      spec: { timeoutSeconds: 5, containers: [{ image: 'good.test/web:1', ...container }] },
    },
  })
const stored = (object: object) => ({ old: [{ name: 'old.yaml', text: yamlOf(object) }] })

test.each<[string, object[], string[], object?, Partial<ScanInput>?]>([
  ['a clean Rollout passes', [rollout()], []],
  ['a Rollout fails at its field', [rollout(PRIVILEGED)], FAILS],
  ['a Rollout with its CRD fails alike', [rollout(PRIVILEGED), DEFINITION], FAILS],
  [
    'a Rollout without a namespace fails',
    [{ ...rollout(PRIVILEGED), metadata: { name: 'web' } }],
    FAILS,
  ],
  [
    'a ValidatingPolicy judges the Pod',
    [rollout(PRIVILEGED)],
    FAILS,
    validatingPolicy('p', UNPRIVILEGED),
  ],
  [
    'an image policy judges the Pod',
    [rollout({ image: 'bad.test/web:1' })],
    [`fail p ${IMAGE}`],
    OWN_IMAGES,
  ],
  [
    'Pod Security refuses the Pod',
    [rollout(PRIVILEGED), BASELINE],
    ['fail API server PodSecurity'],
    onPods('true'),
  ],
  [
    'Pod Security refuses the Pod of an unknown kind',
    [widget({ template: template({ ...PRIVILEGED, ...MOUNT }) }), BASELINE],
    ['fail API server PodSecurity'],
    onPods('true'),
  ],
  [
    'an invalid Pod of a Rollout fails',
    [rollout(MOUNT)],
    ['fail API server spec.template.spec.containers[0].volumeMounts[0].name'],
  ],
  ['replicas that fit the quota pass', [QUOTA, rollout({}, { replicas: 2 })], []],
  [
    'replicas beyond the quota fail',
    [QUOTA, rollout({}, { replicas: 3 })],
    ['fail API server ResourceQuota'],
  ],
  ['a changed template is judged', [rollout(PRIVILEGED)], FAILS, onPods(), stored(rollout())],
  [
    'an unchanged template starts no Pod',
    [rollout(PRIVILEGED)],
    ['no-pods'],
    onPods(),
    stored(rollout(PRIVILEGED)),
  ],
  ['a Rollout without replicas starts no Pod', [rollout(PRIVILEGED, { replicas: 0 })], ['no-pods']],
  [
    '--no-controllers leaves the Pod out',
    [rollout(PRIVILEGED)],
    ['no-policy'],
    onPods(),
    { hasControllers: false },
  ],
  [
    'a workloadRef is not followed',
    [rollout({}, { template: undefined, workloadRef: { name: 'web' } })],
    ['operator'],
  ],
  [
    'a variable in a field that nothing reads passes',
    [rollout({ args: [variable('X')] }), FLUX],
    ['no-render'],
  ],
  [
    'a variable in place of a boolean is unknown',
    [rollout({ securityContext: { privileged: variable('X') } }), FLUX],
    [
      `unknown API server spec.template.${FIELD}`,
      'unknown p validations[0]',
      'undecided',
      'no-render',
    ],
  ],
  ['a blank image with a trigger is valid', [triggered()], []],
  ['a trigger hides no other field', [triggered(PRIVILEGED)], FAILS],
  [
    'a check of a triggered image is unknown',
    [triggered()],
    ['unknown p validations[0]', 'undecided'],
    onPods("object.spec.containers[0].image != 'a'"),
  ],
  [
    'an image policy cannot tell a triggered image',
    [triggered({ image: 'good.test/web:1' })],
    [`unknown p ${IMAGE}`, 'undecided'],
    OWN_IMAGES,
  ],
  [
    'a CloneSet mounts its claims',
    [
      resource('apps.kruise.io/v1alpha1 CloneSet', {
        template: template(MOUNT),
        volumeClaimTemplates: [{ metadata: { name: 'data' } }],
      }),
    ],
    [],
  ],
  [
    'a ScaledJob fails at its field',
    [resource('keda.sh/v1alpha1 ScaledJob', { jobTargetRef: { template: BAD } })],
    [`fail p spec.jobTargetRef.template.${FIELD}`],
  ],
  ['Knative adds names and ports', [knative({ readinessProbe: { httpGet: { path: '/' } } })], []],
  ['a Knative Service fails at its field', [knative(PRIVILEGED)], FAILS],
  [
    'each template of an unknown kind is judged',
    [widget({ groups: [{ template: BAD }, { template: template() }, { podTemplate: BAD }] })],
    [`fail p spec.groups[0].template.${FIELD}`, `fail p spec.groups[2].podTemplate.${FIELD}`],
  ],
  ['an unknown operator may add a volume', [widget({ template: template(MOUNT) })], []],
  [
    'a template without an image is left to its operator',
    [widget({ template: template({ image: undefined }) })],
    ['operator'],
  ],
  [
    'a template of another schema is left to its operator',
    [widget({ template: template({ env: { A: 'a' } }) })],
    ['operator'],
  ],
  ['an override is left to its operator', [widget({ override: { template: BAD } })], ['operator']],
  [
    'an embedded object is left to its operator',
    [widget({ manifest: rollout(PRIVILEGED) })],
    ['operator'],
  ],
  [
    'templates beyond the limit count as not judged',
    [widget({ groups: Array(65).fill({ template: template() }) })],
    ['operator'],
  ],
  [
    'the values of a release are no template',
    [resource('helm.toolkit.fluxcd.io/v2 HelmRelease', { values: { template: BAD } })],
    ['no-render'],
  ],
  [
    'a pattern in a policy is no template',
    [resource('example.com/v1 PodPolicy', { template: BAD })],
    [],
  ],
])('%s', async (_, objects, expected, rule = onPods(), more = {}) => {
  const report = await scanned(yamlOf(...objects), [rule], more)
  const results = report.objects.flatMap(({ findings, notJudged = [] }) => [
    ...findings.map(
      ({ verdict, policy, check, fields: [field] }) =>
        `${verdict} ${policy} ${field ? formatField(field.path) : check}`,
    ),
    ...notJudged,
  ])
  expect([...report.faults, ...results]).toEqual(expected)
})

test('a comment on a custom workload suppresses the finding of its Pod', async () => {
  const text = `# countersign-ignore p until=2026-06-30 needs the GPU\n${yamlOf(rollout(PRIVILEGED))}`
  const line = text.trimEnd().split('\n').length
  expect(await scanned(text, [onPods()])).toMatchObject({
    exitCode: 0,
    objects: [{ findings: [{ via: 'Pod', place: { line }, waiver: { by: 'comment' } }] }],
  })
})

test('a fix edits the template of a custom workload', async () => {
  const files = [{ name: 'app.yaml', text: yamlOf(rollout(PRIVILEGED)) }]
  const policies = [{ name: 'policies.yaml', text: yamlOf(onPods()) }]
  const { changes } = await fixFiles(
    { files, policies },
    (each) => scanFiles(each, { now: 0 }),
    () => true,
  )
  expect(changes).toMatchObject([
    { after: yamlOf(rollout({ securityContext: { privileged: false } })) },
  ])
})
