import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson } from '#shared/json.ts'
import { type SuiteResult, Tally } from './cel.ts'
import type { Recorded } from './chain-play.ts'
import { answerOf, answerText, chainOf, recordsOf, send } from './vap-play.ts'

export const DEFAULT_PARAMS = 'default-control-configuration'

/** What the recording cluster held besides policies, bindings and params. */
export const CLUSTER = [
  {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: { name: 'default', namespace: 'test-namespace' },
  },
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'test-namespace' } },
  {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'controlconfigurations.kubescape.io' },
    spec: {
      group: 'kubescape.io',
      scope: 'Cluster',
      names: { plural: 'controlconfigurations', kind: 'ControlConfiguration' },
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
          },
        },
      ],
    },
  },
]

/** Kubescape's policy library: each of its test objects against the policy that it tests. */
export async function runPolicyLibrary(casesDir: string): Promise<SuiteResult> {
  const { policies, bindings, params, cases } = libraryOf(casesDir)
  const tally = new Tally(new Map())
  for (const recorded of recordsOf(casesDir, 'library.jsonl')) {
    const given = cases.get(recorded.id)
    const binding = bound(bindings[given.binding], 'library-binding', { policyName: given.policy })
    const chain = await chainOf([
      ...CLUSTER,
      policies[given.policy],
      binding,
      params[given.params ?? DEFAULT_PARAMS],
    ])
    const result = await send(chain, { object: given.object, dryRun: true })
    tally.record(recorded.id, answerText(recorded), answerText(answerOf(result)))
  }
  return tally.result()
}

/** The same objects against all policies at once. Steps keep the warnings that headers would cut. */
export async function runWholePolicyLibrary(casesDir: string): Promise<SuiteResult> {
  const { policies, bindings, params, cases } = libraryOf(casesDir)
  const warning = Object.keys(policies).map((policyName) =>
    bound(bindings['policy-binding-warn'], policyName, { policyName, matchResources: null }),
  )
  const chain = await chainOf([
    ...CLUSTER,
    ...Object.values(policies),
    ...warning,
    params[DEFAULT_PARAMS],
  ])
  const tally = new Tally(new Map())
  for (const { id, failures } of recordsOf(casesDir, 'library-all.jsonl')) {
    const { steps } = await send(chain, { object: cases.get(id).object, dryRun: true })
    const expected = failures.map(
      ({ policy, message }: Recorded) =>
        `Validation failed for ValidatingAdmissionPolicy '${policy}' with binding '${policy}': ${message}`,
    )
    const got = steps
      .filter(({ stage }) => stage === 'validating-policy')
      .flatMap(({ warnings = [] }) => warnings)
    tally.record(id, expected.sort().join('\n'), got.sort().join('\n'))
  }
  return tally.result()
}

export function libraryOf(casesDir: string): Recorded {
  const library: Recorded = parseJson(readFileSync(join(casesDir, 'vap/library.json'), 'utf8'))
  return { ...library, cases: new Map(library.cases.map((each: Recorded) => [each.id, each])) }
}

export function bound(template: Recorded, name: string, spec: object): Recorded {
  return { ...template, metadata: { name }, spec: { ...template.spec, ...spec } }
}
