import { expect, test } from 'vitest'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'
import { CONFIG, saved } from './saved-project.ts'

function toRule(group: string, version: string, more: object = {}) {
  const resources = ['horizontalpodautoscalers']
  return { apiGroups: [group], apiVersions: [version], operations: ['CREATE'], resources, ...more }
}

const NAMED = {
  resourceRules: [toRule('autoscaling', 'v2'), toRule('*', '*', { resourceNames: ['legacy'] })],
}
const EXCLUDING = {
  resourceRules: [toRule('*', '*', { resources: ['*'] })],
  excludeResourceRules: [toRule('autoscaling', 'v2', { resourceNames: ['legacy'] })],
}

// The policy passes only objects of version v1.
test.each<[string, object, string, string, number]>([
  ['converts an object that a named rule does not name', NAMED, 'v1', 'web', 1],
  ['leaves an object that it names in its version', NAMED, 'v1', 'legacy', 0],
  ['evaluates an object that both rules match', NAMED, 'v2', 'legacy', 1],
  ['leaves out the excluded version', EXCLUDING, 'v2', 'legacy', 0],
  ['does not leave out other names', EXCLUDING, 'v2', 'web', 1],
])('a policy %s, in scan and simulate', async (_, matchConstraints, version, name, code) => {
  const validations = [{ expression: "object.apiVersion == 'autoscaling/v1'" }]
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' }
  const { run } = await saved({
    'countersign.yaml': CONFIG,
    'policies/a.yaml': yamlOf(validatingDocument({ matchConstraints, validations })),
    'object.yaml': yamlOf({
      apiVersion: `autoscaling/${version}`,
      kind: 'HorizontalPodAutoscaler',
      metadata: { name, namespace: 'default' },
      spec: { maxReplicas: 3, scaleTargetRef },
    }),
  })
  for (const line of ['simulate -f @/object.yaml --offline', 'scan @/object.yaml'])
    expect(await run(`${line} --config @/countersign.yaml`), line).toMatchObject({ code })
})
