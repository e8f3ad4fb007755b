import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import { countersign } from '../harness.ts'
import { folder, run, useAuditFolder } from './audit/validating-setup.ts'

useAuditFolder()

const IMAGE = `harbor.shop.org/web@sha256:${'a'.repeat(64)}`
const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name: 'web', namespace: 'shop' },
  spec: { containers: [{ name: 'web', image: IMAGE }] },
}
const RULE = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
const policyFor = (glob: string) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'ImageValidatingPolicy',
  metadata: { name: 'exists' },
  spec: {
    matchConstraints: { resourceRules: [RULE] },
    matchImageReferences: [{ glob }],
    attestors: [],
    validationConfigurations: { required: false },
    validations: [{ expression: "images.containers.all(i, image.GetMetadata(i).digest != '')" }],
  },
})

async function scan(policy: object) {
  const file = path.join(folder, 'app.yaml')
  await writeFile(file, [policy, POD].map((each) => JSON.stringify(each)).join('\n---\n'))
  return countersign(['scan', file, '--no-project', '--verify-images', '-o', 'json'])
}

let calls: number
beforeEach(() => {
  calls = 0
  // No public name leads to this machine, so this fetch does what Node's does for such a name.
  overrideFetch(async (_, { checkPrivate }) => {
    await checkPrivate?.()
    calls++
    return new Response(null, { status: 400 })
  })
  return () => overrideFetch(undefined)
})

describe.each([
  ['scan', scan],
  ['audit', (policy: object) => run([policy], [POD], '-o', 'json')],
])('%s', (_, command) => {
  test.each([
    ['calls a private address if a policy names its registry', 'harbor.shop.org/*', true],
    ['calls no private address that only a Pod names', '*', false],
  ])('%s', async (_, glob, isCalled) => {
    const { out, err } = await command(policyFor(glob))
    expect([calls > 0, out.includes('private address')], out + err).toEqual([isCalled, !isCalled])
  })
})
