import { expect, test } from 'vitest'
import { simulate } from '#cli/module/countersign.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { pod, reported } from './objects.ts'
import { rendered } from './reports/samples.ts'
import { about, policy, scanned, yamlOf } from './scanned.ts'

const KINDS = [
  ['policies.kyverno.io', 'GeneratingPolicy'],
  ['policies.kyverno.io', 'NamespacedGeneratingPolicy'],
  ['policies.kyverno.io', 'DeletingPolicy'],
  ['kyverno.io', 'ClusterPolicy'],
  ['kyverno.io', 'Policy'],
  ['json.kyverno.io', 'ValidatingPolicy'],
  ['templates.gatekeeper.sh', 'ConstraintTemplate'],
  ['constraints.gatekeeper.sh', 'K8sRequiredLabels'],
  ['mutations.gatekeeper.sh', 'Assign'],
  ['policies.kubewarden.io', 'ClusterAdmissionPolicyGroup'],
  ['policy.sigstore.dev', 'ClusterImagePolicy'],
] as const

const FINE = policy('fine', 'true', about(['pods']))

function foreign(group: string, kind: string) {
  return { apiVersion: `${group}/v1`, kind, metadata: { name: 'theirs' } }
}

function definition(group: string, kind: string) {
  const plural = `${kind.toLowerCase()}s`
  const schema = { openAPIV3Schema: { type: 'object' } }
  const versions = [{ name: 'v1', served: true, storage: true, schema }]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Cluster', names: { plural, kind }, versions },
  }
}

test.each(KINDS)(
  'a scan names a policy of %s, %s, with or without its CRD',
  async (group, kind) => {
    const named = { message: expect.stringContaining(`${kind} theirs is not evaluated`) }
    const theirs = foreign(group, kind)
    for (const known of [[FINE], [FINE, definition(group, kind)]]) {
      const among = await scanned(yamlOf(pod(), theirs), known)
      expect(among.exitCode).toBe(0)
      expect(among.notices).toContainEqual(expect.objectContaining(named))
      const libraries = [{ name: 'library.yaml', text: yamlOf(theirs) }]
      for (const report of [
        await scanned(yamlOf(pod(), theirs), known, { isStrict: true }),
        await scanned(yamlOf(pod()), [...known, theirs]),
        await scanned(yamlOf(pod()), known, { libraries }),
      ])
        expect(report).toMatchObject({ exitCode: 2, faults: [named] })
    }
  },
)

test.each(REPORT_FORMATS)(
  'the format %s names each of them in a scan that passes',
  async (format) => {
    const all = KINDS.map(([group, kind]) => foreign(group, kind))
    const report = await scanned(yamlOf(pod(), ...all), [FINE])
    const text = await rendered(format, { report, files: [] })
    for (const [, kind] of KINDS) expect(text.replace(/\s+/g, ' ')).toContain(`${kind} theirs`)
  },
)

const THEIRS = foreign('kyverno.io', 'ClusterPolicy')
const DEFINED = definition('kyverno.io', 'ClusterPolicy')

test.each([
  ['--skip-kind names it', { skipKinds: ['ClusterPolicy'], isStrict: true }, 0],
  ['the config has ignoreOtherKinds', { mixedFiles: ['policies.yaml'] }, 0],
  ['ignoreOtherKinds meets --strict', { mixedFiles: ['policies.yaml'], isStrict: true }, 2],
])('one among the policies is still named if %s', async (_, more, exitCode) => {
  const report = await scanned(yamlOf(pod()), [FINE, THEIRS], more)
  expect(report.exitCode).toBe(exitCode)
  expect(JSON.stringify(report)).toContain('ClusterPolicy theirs is not evaluated')
})

test('with its CRD, it is a manifest that other policies check', async () => {
  const report = await scanned(yamlOf(THEIRS), [policy('none', 'false'), DEFINED])
  expect(reported(report)).toEqual(['fail none validations[0]'])
})

test('an object of the same project that is no policy is not named', async () => {
  const kind = ['policies.kubewarden.io', 'PolicyServer'] as const
  const report = await scanned(yamlOf(pod(), foreign(...kind)), [FINE, definition(...kind)])
  expect(JSON.stringify(report)).not.toContain('not evaluated')
})

test.each([
  ['the cluster holds it', [pod()], [DEFINED, THEIRS]],
  ['its CRD is missing', [pod()], [THEIRS]],
  ['it is submitted first', [THEIRS, pod()], [DEFINED]],
])('a simulation names it if %s', async (_, manifests, cluster) => {
  const report = await simulate(yamlOf(...manifests), { with: yamlOf(...cluster) })
  expect(JSON.stringify(report)).toMatch(/ClusterPolicy theirs[^"]*does not run this kind/)
})
