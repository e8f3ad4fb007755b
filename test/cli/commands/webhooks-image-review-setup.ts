import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { Io } from '#cli/common/io.ts'
import { hashOf } from '#test/fakes/review.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { countersign } from '../harness.ts'

export const TOKEN = 'abcdefghijklmnopqrstuvwxyz234567'
export const AT = '/etc/kubernetes/countersign'

export const CONFIG = `
policies: policies
endpoint: https://admission.example.com/base/
outcomes: { key: { secrets: [ { id: a, env: SEAL } ] } }
clusters:
  - name: plain
    tokens: ["${hashOf(TOKEN)}"]
  - name: asking
    tokens: ["${hashOf(TOKEN)}"]
    imageReview: true
  - name: shown
    tokens: ["${hashOf(TOKEN)}"]
    kubernetes: '1.37'
    bearer: ["${hashOf('bearer')}"]
    mtls: { subjects: ['CN=kube-apiserver'] }
    imageReview: { allowTTLSeconds: 60, denyTTLSeconds: 0 }
`
export const EACH =
  'endpoint: { mutate: https://m.example/, validate: https://v.example, imageReview: https://i.example/x/ }'

export let folder: string
export let out: string

/** Each test file calls this once. It gives each test a project of its own. */
export function useProject(): void {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    out = path.join(folder, 'out')
    await mkdir(path.join(folder, 'policies'))
    await writeFile(path.join(folder, 'countersign.yaml'), CONFIG)
    const document = policyDocument({
      name: 'signed',
      spec: { validations: [{ expression: 'images.containers.all(i, i != "")' }] },
    })
    await writeFile(path.join(folder, 'policies/signed.json'), JSON.stringify(document))
  })
  afterEach(() => rm(folder, { recursive: true }))
}

export const webhooks = (
  cluster: string,
  args: readonly string[],
  changes: Partial<Io> = withToken,
) =>
  countersign(
    ['webhooks', '--config', path.join(folder, 'countersign.yaml'), '--cluster', cluster, ...args],
    changes,
  )
const withToken = { env: { COUNTERSIGN_TOKEN: TOKEN } }
export const textOf = (name: string) => readFile(path.join(out, name), 'utf8')
export const read = async (name: string) => {
  const text = await textOf(name)
  const [object, ...more] = parseAllDocuments(text).map((document) => document.toJS())
  expect(more).toEqual([])
  return { text, object }
}
export const filesBelow = async () =>
  (await readdir(out, { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(out, path.join(entry.parentPath, entry.name)))
    .sort()
export const plugin = (allowTTL: number, denyTTL: number, at = AT) => ({
  name: 'ImagePolicyWebhook',
  configuration: {
    imagePolicy: {
      kubeConfigFile: `${at}/image-policy-kubeconfig.yaml`,
      allowTTL,
      denyTTL,
      retryBackoff: 500,
      defaultAllow: false,
    },
  },
})
