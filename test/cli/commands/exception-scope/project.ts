import { expect } from 'vitest'
import { checks, when } from '#test/shared/engine/validating/setup.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { CONFIG } from '../saved-project.ts'
import { scratch } from '../simulate/scratch.ts'

export const NAMESPACES = ['shop', 'bank', 'lab']
export const RULE = { kind: 'ValidatingPolicy', name: 'rule' }
export const FORBIDS = validatingDocument(checks('false'))
export const BY_NAME = when('object.metadata.name == "redis"')

export function exception(key: string, spec: object = {}) {
  const [namespace, name] = key.split('/')
  return {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace },
    spec: { policyRefs: [RULE], ...spec } as { policyRefs: object[]; matchConditions?: object[] },
  }
}

const pod = (namespace: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'redis', namespace },
  spec: { containers: [{ name: 'a', image: 'a.test/redis:7' }] },
})

/** `keys` are more lines at the end of the config. */
export function createProject(documents: object[], keys = '') {
  const project = scratch({
    'countersign.yaml': CONFIG + keys,
    'policies/a.yaml': documents,
    ...Object.fromEntries(NAMESPACES.map((each) => [`${each}.yaml`, [pod(each)]])),
  })
  const run = (line: string) => project.run(`${line} --config @countersign.yaml`)
  return {
    ...project,
    run,
    /** The texts in backticks of what `lint` says about the exception. */
    async readAdvice() {
      const { said } = await run('lint')
      return { said, pasted: [...said.matchAll(/`(.+?)`/g)].map(([, text]) => text!) }
    },
    editConfig: (from: string | RegExp, to: string) =>
      project.write('countersign.yaml', project.read('countersign.yaml').replace(from, to)),
    /** The namespaces in which a Pod passes, in a project that loads. */
    async listExempt() {
      const linted = await run('lint')
      expect([linted.code, linted.said]).toEqual([0, expect.not.stringContaining('clusterWide')])
      const exempt: string[] = []
      for (const each of NAMESPACES)
        if ((await run(`scan @${each}.yaml`)).code === 0) exempt.push(each)
      return exempt
    },
  }
}
