import { describe, expect, test } from 'vitest'
import type { ScanFile, ScanInput, SkippedRelease } from '#shared/tools/scan/input.ts'
import { readManifests } from '#shared/tools/scan/read/manifests.ts'
import { getReleaseKey } from '#shared/tools/scan/releases.ts'
import type { RenderSource } from '#shared/tools/scan/report.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { rendered, sample } from '../reports/samples.ts'
import { about, binding, policy, scanned, validatingPolicy, yamlOf } from '../scanned.ts'
import { OWN_IMAGES, onPods, PRIVILEGED, resource, template } from '../workloads.ts'

const deployment = (spec: object = {}, namespace = 'shop') =>
  resource(
    'apps/v1 Deployment',
    { selector: { matchLabels: { app: 'web' } }, template: template(), ...spec },
    namespace,
  )
const SYSTEM = deployment({}, 'kube-system')
const BAD = deployment({ template: template(PRIVILEGED) })
const RELEASE = resource('helm.toolkit.fluxcd.io/v2 HelmRelease')
const FLUX = resource('kustomize.toolkit.fluxcd.io/v1 Kustomization')
const REMOTE: SkippedRelease = { reason: 'remote-chart', message: 'the chart is remote' }
const OTHER: SkippedRelease = { reason: 'other-repository', message: 'the source is elsewhere' }
const CHART: RenderSource = { type: 'chart', name: 'agent', file: 'agent/Chart.yaml' }
const matchExpressions = [
  { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: ['kube-system'] },
]
const LIBRARY = [
  { ...onPods(), metadata: { name: 'p', labels: { controlId: 'C-1' } } },
  binding('p', { matchResources: { namespaceSelector: { matchExpressions } } }),
]
const EXCEPTION = resource('policies.kyverno.io/v1 PolicyException', {
  policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'p' }],
  images: ['good.test/web:1'],
})
const withSpec = (name: string, spec: object) => ({
  ...OWN_IMAGES,
  metadata: { name },
  spec: { ...Object(OWN_IMAGES.spec), ...spec },
})
const VENDOR = withSpec('vendor', { matchImageReferences: [{ glob: 'vendor.test/*' }] })
const NEEDS_REGISTRY = withSpec('p', {
  validations: [
    { expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)' },
  ],
})
const wholly = (name: string, spec: object = {}) =>
  resource('policies.kyverno.io/v1 PolicyException', {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name }],
    ...spec,
  })

function leftOut(release: object, ...sources: SkippedRelease[]): Partial<ScanInput> {
  const read = [...readManifests({ name: 'app.yaml', text: yamlOf(release) })]
  return {
    releases: new Map(
      read.flatMap((each) => ('object' in each ? [[getReleaseKey(each), sources] as const] : [])),
    ),
  }
}

test.each<[string, object, string[], Partial<ScanInput>?, object[]?]>([
  ['a workload that passes is judged', deployment(), ['judged']],
  ['a workload that fails is judged', BAD, ['judged']],
  ['a Certificate is no workload', resource('cert-manager.io/v1 Certificate'), []],
  [
    'a repository of images is no workload',
    resource('image.toolkit.fluxcd.io/v1 ImageRepository', { image: 'a' }),
    [],
  ],
  ['a binding excludes a namespace', SYSTEM, ['excluded-namespace']],
  [
    'the webhooks exclude a namespace',
    SYSTEM,
    ['excluded-namespace'],
    {},
    [validatingPolicy('p', 'true')],
  ],
  [
    'another pass does not hide what the score leaves out',
    SYSTEM,
    ['excluded-namespace'],
    {},
    [...LIBRARY, policy('q', 'true')],
  ],
  [
    'a database is left to its operator, whatever it passes',
    resource('postgresql.cnpg.io/v1 Cluster'),
    ['operator'],
    {},
    [policy('p', 'true')],
  ],
  [
    'the settings of a Pod show an unknown operator',
    resource('example.com/v1 Cache', { tolerations: [] }),
    ['operator'],
  ],
  ['a template without replicas is not judged', deployment({ replicas: 0 }), ['no-pods']],
  [
    'a policy on Deployments judges one without replicas',
    deployment({ replicas: 0 }),
    ['judged'],
    {},
    [policy('p', 'true')],
  ],
  [
    'a policy on Services judges no workload',
    deployment(),
    ['no-policy'],
    {},
    [policy('p', 'true', about(['services']))],
  ],
  ['a skipped kind is counted', deployment(), ['skipped-kind'], { skipKinds: ['Deployment'] }],
  ['a skipped release is counted', RELEASE, ['skipped-kind'], { skipKinds: ['HelmRelease'] }],
  [
    'a workload that cannot be sent is counted',
    { ...deployment(), apiVersion: 'apps/v9' },
    ['input-error'],
  ],
  ['a release without an entry is not rendered', RELEASE, ['no-render']],
  ['a rendered release is not counted itself', RELEASE, [], leftOut(RELEASE)],
  [
    'each source of a release counts',
    RELEASE,
    ['other-repository', 'remote-chart'],
    leftOut(RELEASE, REMOTE, OTHER),
  ],
  ['a Flux Kustomization without an entry is not built', FLUX, ['no-render']],
  ['a built Flux Kustomization is not counted itself', FLUX, [], leftOut(FLUX)],
  [
    'a Flux Kustomization of another repository counts',
    FLUX,
    ['other-repository'],
    leftOut(FLUX, OTHER),
  ],
  [
    'a chart without output counts',
    FLUX,
    ['not-rendered'],
    { ...leftOut(FLUX), unrendered: [{ from: CHART, message: 'helm failed' }] },
  ],
])('%s', async (_, object, expected, more = {}, policies = LIBRARY) => {
  const reasons = expected
    .filter((each) => each !== 'judged')
    .map((reason) => ({ reason, count: 1 }))
  const { coverage } = await scanned(yamlOf(object), policies, more)
  expect(coverage).toEqual({
    judged: expected.length - reasons.length,
    notJudged: reasons.length,
    reasons,
  })
})

test.each<[string, object[], string?]>([
  ["is exempt beside a vendor's policy", [OWN_IMAGES, EXCEPTION, VENDOR], 'exempt'],
  ['is exempt as a whole beside it', [OWN_IMAGES, wholly('p'), VENDOR], 'exempt'],
  [
    'is exempt beside a rule about other fields',
    [OWN_IMAGES, EXCEPTION, policy('q', 'true')],
    'exempt',
  ],
  [
    'is exempt with reportResult: pass',
    [OWN_IMAGES, wholly('p', { reportResult: 'pass' })],
    'exempt',
  ],
  ["is undecided beside a vendor's policy", [NEEDS_REGISTRY, VENDOR], 'undecided'],
  ['is judged if another policy checks its image', [OWN_IMAGES, EXCEPTION, withSpec('q', {})]],
  ["is judged if only the vendor's policy exempts it", [OWN_IMAGES, VENDOR, wholly('vendor')]],
])('a workload %s', async (_, policies, reason) => {
  const { coverage, faults } = await scanned(yamlOf(deployment()), policies)
  expect([faults, coverage.reasons]).toEqual([[], reason ? [{ reason, count: 1 }] : []])
})

test("a Rollout is undecided beside a vendor's policy whose autogen names it", async () => {
  const autogen = { podControllers: { controllers: ['rollouts.v1alpha1.argoproj.io'] } }
  const policies = [NEEDS_REGISTRY, VENDOR].map(({ metadata, spec }) =>
    withSpec(metadata.name, { ...spec, autogen }),
  )
  const rollout = resource('argoproj.io/v1alpha1 Rollout', { template: template() })
  const { coverage } = await scanned(yamlOf(rollout), policies)
  expect(coverage.reasons).toEqual([{ reason: 'undecided', count: 1 }])
})

test('an exempt image is no pass, and does not fail --strict', async () => {
  expect(
    await scanned(yamlOf(deployment()), [OWN_IMAGES, EXCEPTION], { isStrict: true }),
  ).toMatchObject({
    exitCode: 0,
    counts: { pass: 0, skip: 1 },
    coverage: { reasons: [{ reason: 'exempt' }] },
  })
})

test.each([
  ['a release is a notice', RELEASE, false, 0],
  ['under --complete a release is unknown, also without its CRD', RELEASE, true, 1],
  ['under --complete an excluded namespace stays a notice', SYSTEM, true, 0],
])('%s', async (_, object, isComplete, unknown) => {
  const account = {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { name: 'default', namespace: 'kube-system' },
  }
  const report = await scanned(yamlOf(object), [...LIBRARY, account], { isComplete })
  expect(report).toMatchObject({ exitCode: unknown * 2, counts: { unknown } })
  expect(report.notices.filter(({ type }) => type === 'not-judged')).toHaveLength(1 - unknown)
})

test('many releases are one notice in the text', async () => {
  const text = await rendered('text', await sample(yamlOf(...Array(9).fill(RELEASE)), LIBRARY))
  expect(text.match(/not judged: .*/g)).toEqual([expect.stringContaining('and 8 more')])
})

describe.each(REPORT_FORMATS)('the format %s', (format) => {
  test('has the coverage, and the notice', async () => {
    const text = await rendered(format, await sample(yamlOf(deployment(), SYSTEM), LIBRARY))
    expect(text).toMatch(
      /1 judged, 1 not judged \(1 in an excluded namespace\)|"judged":1,"notJudged":1/,
    )
    expect(text).toContain('leave out namespace kube-system')
  })

  test('leads from a finding to each release of a chart', async () => {
    const lines = [101, 102, 103, 104, 105, 106, 107, 108]
    const inChart = { file: 'agent/templates/a.yaml', line: 1, column: 1, endColumn: 2 }
    const files = lines.map((line): ScanFile => {
      const place = { ...inChart, file: 'releases.yaml', line }
      const release = { kind: 'HelmRelease', name: `r${line}`, namespace: 'shop', place }
      const from = { ...CHART, name: `agent (HelmRelease shop/r${line})`, release }
      return {
        name: from.name,
        text: yamlOf(BAD),
        rendered: {
          from,
          sources: [],
          trace: (each) => ({ ...each, renderedFrom: from, locate: () => inChart }),
        },
      }
    })
    const text = await rendered(format, await sample({}, LIBRARY, { files }))
    const lead =
      format === 'json' ? '"line":' : format === 'sarif' ? '"startLine":' : 'releases.yaml:'
    for (const line of lines) {
      expect(text).toContain(`HelmRelease shop/r${line}`)
      expect(text).toContain(`${lead}${line}`)
    }
  })
})
