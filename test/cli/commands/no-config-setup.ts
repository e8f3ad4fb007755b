import { readFileSync } from 'node:fs'
import { onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { scan, simulate } from '#cli/module/countersign.ts'
import { evaluateState } from '#cli/pages/playground/engine/evaluate.ts'
import { toSimulationData } from '#shared/tools/apiserver/display/data.ts'
import { ROOT } from '#test/docs/pages.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { type Files, scratch } from './simulate/scratch.ts'

// Every way in without a config has the rules of a project, apart from an exception's reach.

const EXAMPLE = `${ROOT}/examples/pipeline`

/** The example has a scan of this image. */
export const IMAGE = 'registry.example.com/api:1.0'

const REGISTRY = `--registry ${EXAMPLE}/images`

export const spec = { containers: [{ name: 'api', image: IMAGE }] }

export const POD = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'api' }, spec }

export function define(kind: string, name: string, more: object) {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const spec = { validationActions: ['Deny'], matchConstraints: { resourceRules: [rule] }, ...more }
  return { apiVersion: 'policies.kyverno.io/v1', kind, metadata: { name }, spec }
}

/** Without match conditions the policies share a webhook. The later validations are about the scan's age. */
export function readPolicy(name: string, more: object = {}) {
  const policy = parse(readFileSync(`${EXAMPLE}/policies/${name}.yaml`, 'utf8'))
  const validations = policy.spec.validations.slice(0, 1)
  return { ...policy, spec: { ...policy.spec, matchConditions: [], validations, ...more } }
}

/** An exit code of `scan` and `simulate`, and what was said. */
type Outcome = { code: number; said: string }

type Way = (policies: object[], object: object) => Promise<Outcome>

export function runIn(files: Files, line: string): Promise<Outcome> {
  const folder = scratch({ '.git/HEAD': '', ...files })
  // The search for a config starts in the current folder, and must not find the repository's.
  const before = process.cwd()
  process.chdir(folder.at('.'))
  onTestFinished(() => process.chdir(before))
  return folder.run(line)
}

const command =
  (line: string): Way =>
  (policies, object) =>
    runIn({ 'policies/all.yaml': policies, 'app.yaml': [object] }, line)

const toCode = (verdict: string) => ['admitted', 'refused', 'undecided'].indexOf(verdict)

export const WITH_REGISTRY: Record<string, Way> = {
  'scan --registry': command(`scan app.yaml --policies policies ${REGISTRY}`),
  simulate: command(`simulate -f app.yaml policies --offline ${REGISTRY}`),
  test: (policies, object) => {
    const results = [{ policy: 'default-deny', kind: 'Pod', resources: ['api'], result: 'pass' }]
    const suite = {
      apiVersion: 'cli.kyverno.io/v1alpha1',
      kind: 'Test',
      metadata: { name: 'passes' },
      policies: ['all.yaml'],
      resources: ['app.yaml'],
      results,
    }
    const files = { 'all.yaml': policies, 'app.yaml': [object], 'kyverno-test.yaml': [suite] }
    return runIn(files, `test kyverno-test.yaml --pin --offline ${REGISTRY}`)
  },
}

export const WAYS: Record<string, Way> = {
  scan: command('scan app.yaml --policies policies'),
  'scan of a folder with its policies': command('scan . --no-project'),
  'scan --registry': WITH_REGISTRY['scan --registry']!,
  simulate: WITH_REGISTRY.simulate!,
  "the module's scan": async (policies, object) => {
    const report = await scan(yamlOf(object), { policies: yamlOf(...policies) })
    return { code: report.faults.length > 0 ? 2 : report.exitCode, said: JSON.stringify(report) }
  },
  "the module's simulate": async (policies, object) => {
    const report = await simulate(yamlOf(object), { with: yamlOf(...policies) })
    return { code: toCode(report.verdict), said: JSON.stringify(report) }
  },
  'the playground': async (policies, object) => {
    const result = await evaluateState({ object: yamlOf(object), cluster: yamlOf(...policies) }, 0)
    const { verdict } = toSimulationData(result.simulations, [])
    const code = result.errors.length > 0 ? 2 : toCode(verdict)
    return { code, said: JSON.stringify(result.errors) }
  },
}

export const SCANNER = readPolicy('scanned')

export const forbidding = (glob = '*') =>
  define('ImageValidatingPolicy', 'forbidden', {
    matchImageReferences: [{ glob }],
    attestors: [],
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
    validations: [{ expression: 'images.containers.size() == 0' }],
  })

export const exception = (images: string[], namespace = 'default') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'waiver', namespace },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'forbidden' }],
    images,
    ...(namespace === 'default' && {
      matchConditions: [{ name: 'own', expression: "request.namespace == 'default'" }],
    }),
  },
})
