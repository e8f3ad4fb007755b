// @module-tag full
import { describe, expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { fieldAt } from '#shared/json/fields.ts'
import { scratch } from '#test/cli/commands/simulate/scratch.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { PARSING_CASES, PARSING_POLICIES } from '#test/fakes/parsed-values.ts'
import {
  mutatingPolicy,
  PREPEND_CACHE,
  setTeam,
  webDeployment,
  webPod,
} from '#test/shared/tools/scan/mutations.ts'
import { yamlOf } from '#test/shared/tools/scan/scanned.ts'

const inSpec = (fields: string) => `Object{spec: Object.spec{${fields}}}`
const add = (path: string, value: string) => `JSONPatch{op: "add", path: ${path}, value: ${value}}`

/** Each name is that of a policy, and of the one object that it changes. */
const MUTATIONS: Record<string, string | string[]> = {
  'sets-a-label-from-a-variable': setTeam('variables.team'),
  'rewrites-the-registry': PREPEND_CACHE,
  'adds-a-pull-secret': `[${add('"/spec/imagePullSecrets"', '[{"name": "cache"}]')}]`,
  'places-a-sidecar': inSpec('containers: [Object.spec.containers{name: "side", image: "side:1"}]'),
  'merges-into-a-container': inSpec(
    'containers: [Object.spec.containers{name: "web", env: [Object.spec.containers.env{name: "A", value: "1"}]}]',
  ),
  'keeps-zero-values': inSpec('enableServiceLinks: false, terminationGracePeriodSeconds: 0'),
  'fills-a-map-that-it-has-added': [
    `[${add('"/metadata/annotations"', '{}')}]`,
    `[${add('"/metadata/annotations/" + jsonpatch.escapeKey("example.com/a")', '"b"')}]`,
  ],
  'drops-a-patch-whose-test-fails': [
    `[JSONPatch{op: "test", path: "/kind", value: "Job"}, ${add('"/spec/hostname"', '"a"')}]`,
    setTeam(),
  ],
  'reads-its-earlier-mutation': [inSpec('hostname: "first"'), setTeam('object.spec.hostname')],
  'changes-a-template': PREPEND_CACHE,
}

interface Case {
  policy: string
  object: { metadata: { name: string } }
}

/** Returns the objects as Kyverno's CLI mutates them, and checks that `test` gives the same. */
async function compareWithKyverno(policies: object[], cases: Case[]) {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const { at, read, write, run } = scratch({
    'policies.yaml': yamlOf(...policies),
    'resources.yaml': yamlOf(...cases.map(({ object }) => object)),
  })
  const { stdout, stderr } = await workspace.run('kyverno', [
    'apply',
    at('policies.yaml'),
    `--resource=${at('resources.yaml')}`,
    `--output=${at('out')}`,
  ])
  expect(stderr, stdout).not.toContain('Error')
  // The CLI writes an object once for each policy, and the last one has all changes.
  const patched = cases.map(({ object }) =>
    parseAllDocuments(read(`out/${object.metadata.name}-mutated.yaml`))
      .flatMap((each) => each.toJS() ?? [])
      .at(-1),
  )
  write('patched.yaml', patched)
  const results = cases.map(({ policy, object }) => ({
    policy,
    resources: [object.metadata.name],
    patchedResources: 'patched.yaml',
    result: 'pass',
  }))
  write('kyverno-test.yaml', [
    { policies: ['policies.yaml'], resources: ['resources.yaml'], results },
  ])
  const { out } = await run('test @ --strict --offline -o json')
  expect(JSON.parse(out), out).toMatchObject({ passed: cases.length, failed: 0, errors: 0 })
  return patched
}

describe.skipIf(isMissing('kyverno'))("MutatingPolicies give what Kyverno's CLI gives", () => {
  test('for each way of changing an object', async () => {
    const policies = Object.entries(MUTATIONS).map(([name, expressions]) =>
      mutatingPolicy(name, expressions, {
        matchConditions: [{ name: 'own', expression: `object.metadata.name == "${name}"` }],
        // The CLI compiles every variant anew for each object, which is slow.
        autogen: {
          podControllers: { controllers: name.endsWith('template') ? ['deployments'] : [] },
        },
        variables: [{ name: 'team', expression: '"shop"' }],
      }),
    )
    const cases = Object.keys(MUTATIONS).map((name) => ({
      policy: name,
      object: name.endsWith('template') ? webDeployment(name) : webPod({ name }),
    }))
    await compareWithKyverno(policies, cases)
  })

  test('for parsed values of every JSON type', async () => {
    const cases = PARSING_CASES.map(({ object }) => ({ policy: object.metadata.labels.by, object }))
    const patched = await compareWithKyverno(PARSING_POLICIES, cases)
    expect(PARSING_CASES.map(({ path }, at) => fieldAt(patched[at], ...path))).toEqual(
      PARSING_CASES.map(({ value }) => value),
    )
  })
})
