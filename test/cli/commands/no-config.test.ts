import { readFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { scan, simulate } from '#cli/module/countersign.ts'
import { evaluateState } from '#cli/pages/playground/engine/evaluate.ts'
import { SIGNER_ANNOTATION } from '#shared/policy/default-deny.ts'
import { toSimulationData } from '#shared/tools/apiserver/display/data.ts'
import { ROOT } from '#test/docs/pages.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { type Files, scratch } from './simulate/scratch.ts'

// Every way in without a config has the rules of a project, apart from an exception's reach.

const EXAMPLE = `${ROOT}/examples/pipeline`
/** The example has a scan of this image. */
const IMAGE = 'registry.example.com/api:1.0'
const REGISTRY = `--registry ${EXAMPLE}/images`

const spec = { containers: [{ name: 'api', image: IMAGE }] }
const POD = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'api' }, spec }
const labels = { app: 'api' }
const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'api' },
  spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
}

function define(kind: string, name: string, more: object) {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const spec = { validationActions: ['Deny'], matchConstraints: { resourceRules: [rule] }, ...more }
  return { apiVersion: 'policies.kyverno.io/v1', kind, metadata: { name }, spec }
}

const forbidding = (glob = '*') =>
  define('ImageValidatingPolicy', 'forbidden', {
    matchImageReferences: [{ glob }],
    attestors: [],
    validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
    validations: [{ expression: 'images.containers.size() == 0' }],
  })

const exception = (images: string[], namespace = 'default') => ({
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

/** Without match conditions the policies share a webhook. The later validations are about the scan's age. */
function readPolicy(name: string, more: object = {}) {
  const policy = parse(readFileSync(`${EXAMPLE}/policies/${name}.yaml`, 'utf8'))
  const validations = policy.spec.validations.slice(0, 1)
  return { ...policy, spec: { ...policy.spec, matchConditions: [], validations, ...more } }
}

/** An exit code of `scan` and `simulate`, and what was said. */
type Outcome = { code: number; said: string }
type Way = (policies: object[], object: object) => Promise<Outcome>

function runIn(files: Files, line: string): Promise<Outcome> {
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

const WITH_REGISTRY: Record<string, Way> = {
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

const WAYS: Record<string, Way> = {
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

describe.each(Object.entries(WAYS))('%s', (_, run) => {
  test.each<[string, object[], number, string]>([
    ['denies an image that no exception lists', [forbidding(), exception(['other:1'])], 1, ''],
    ["applies another namespace's exception", [forbidding(), exception([IMAGE], 'kyverno')], 0, ''],
    ['refuses a policy with a variable', [forbidding(`\${REGISTRY}/*`)], 2, 'does not fill in'],
  ])('%s', async (_, policies, code, says) => {
    expect(await run(policies, POD)).toMatchObject({ code, said: expect.stringContaining(says) })
  })

  test('refuses an exception whose last image was deleted', async () => {
    const { code, said } = await run([forbidding(), exception([])], POD)
    expect([code, said]).toEqual([expect.toBeOneOf([1, 2]), expect.stringContaining('spec.images')])
  })
})

describe.each(['scan app.yaml --policies policies', 'simulate -f app.yaml policies'])(
  '%s',
  (line) => {
    test.each([
      ['takes the exception that a kustomization lists', ['all.yaml', 'waiver.yaml'], 0],
      ['refuses a folder whose kustomization leaves an exception out', ['all.yaml'], 2],
    ])('%s', async (_, resources, code) => {
      const files = {
        'app.yaml': [POD],
        'policies/all.yaml': [forbidding()],
        'policies/waiver.yaml': [exception([IMAGE])],
        'policies/kustomization.yaml': JSON.stringify({ resources }),
      }
      expect(await runIn(files, line)).toMatchObject({ code })
    })
  },
)

const DEFAULT_DENY = readPolicy('default-deny')
const SCANNER = readPolicy('scanned')
const ANNOTATED = {
  ...SCANNER,
  metadata: { name: 'scanned', annotations: { [SIGNER_ANNOTATION]: 'scan' } },
}

describe.each(Object.entries(WITH_REGISTRY))('default deny in %s', (_, run) => {
  test.each([
    ['fails an image that has only a scan', SCANNER, 1],
    ['counts an attestation that the annotation lists', ANNOTATED, 0],
  ])('%s', async (_, policy, code) => {
    expect(await run([DEFAULT_DENY, policy], POD)).toMatchObject({ code })
  })
})

/** Autogen makes it a rule for a Deployment's template too. */
const WANTS_DIGEST = define('ValidatingPolicy', 'digests', {
  validations: [{ expression: "object.spec.containers.all(c, c.image.contains('@'))" }],
})

describe.each(['scan --registry', 'simulate'])('a rule that wants a digest, in %s,', (way) => {
  test.each([
    ['passes a Pod that a denying policy pins', SCANNER, POD, 0],
    ['fails it during a trial', readPolicy('scanned', { validationActions: ['Audit'] }), POD, 1],
    ['fails a template, since only Pods are pinned', SCANNER, DEPLOYMENT, 1],
  ])('%s', async (_, policy, object, code) => {
    expect(await WAYS[way]?.([policy, WANTS_DIGEST], object)).toMatchObject({ code })
  })
})
