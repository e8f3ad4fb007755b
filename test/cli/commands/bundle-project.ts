import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { hashOf } from '#test/fakes/review.ts'
import { forbids, newKey } from '#test/functions/policy-bundle/setup.ts'

export const KEY = newKey()

export interface Written {
  bundle?: object | null
  members?: object
  policies?: readonly object[]
}

/** A project whose bundles are signed with the key of a file. */
export async function writeProject(
  folder: string,
  { bundle = {}, members = {}, policies = [withoutWarnings()] }: Written = {},
) {
  const at = (name: string) => path.join(folder, name)
  const url = 'https://policies.example.com/prod.json'
  const config = {
    policies: 'policies.json',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: [hashOf('x')] }],
    ...(bundle && { policyBundle: { url, key: { file: 'policies.pub' }, ...bundle } }),
    ...members,
  }
  await writeFile(at('countersign.yaml'), JSON.stringify(config))
  const items = { apiVersion: 'v1', kind: 'List', items: policies }
  await writeFile(at('policies.json'), JSON.stringify(items))
  await writeFile(at('policies.pub'), KEY.pem)
  const pem = KEY.privateKey.export({ type: 'pkcs8', format: 'pem' })
  await writeFile(at('policies.key'), pem)
}

/** A policy against `latest` that also forbids image volumes, so that loading it prints nothing. */
function withoutWarnings() {
  const policy = forbids('latest')
  policy.spec.validations.push({
    expression: 'object.spec.?volumes.orValue([]).all(v, !has(v.image))',
  })
  return policy
}
