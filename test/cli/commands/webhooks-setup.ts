import { createHash } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { Io } from '#cli/common/io.ts'
import { policyDocument } from '#test/shared/tools/webhook/policies.ts'
import { countersign } from '../harness.ts'

export const TOKEN = 'abcdefghijklmnopqrstuvwxyz234567'
export const NEWER = '765432zyxwvutsrqponmlkjihgfedcba'
export const hashOf = (token: string) => createHash('sha256').update(token).digest('hex')

export const CONFIG = `
policies: policies
endpoint: https://admission.example.com/base/
outcomes: { key: { secrets: [ { id: a, env: SEAL } ] } }
clusters:
  - name: prod-eu
    tokens: ["${hashOf(TOKEN)}"]
    policies: [signed, team-a/signed]
    timeouts: { mutateSeconds: 12, validateSeconds: 5 }
  - name: edge
    tokens: ["${hashOf(TOKEN)}", "${hashOf(NEWER)}"]
    kubernetes: '1.37'
    bearer: ["${hashOf('bearer')}"]
    mtls: { subjects: ['CN=kube-apiserver'] }
    webhooks:
      namespaceSelector: { matchExpressions: [ { key: tier, operator: In, values: [gold, 'on', 'y', '1e3', '017', '0x1f', 'null', '1.0'] } ] }
      objectSelector: { matchExpressions: [ { key: unchecked, operator: DoesNotExist } ] }
      excludeBootstrap: true
`

export let folder: string
export let config: string
export let out: string

export const policy = (name: string, document: object) =>
  writeFile(path.join(folder, 'policies', name), JSON.stringify(document))
export const webhooks = (args: readonly string[], changes: Partial<Io> = {}) =>
  countersign(['webhooks', '--config', config, ...args], changes)
export const withToken = { env: { COUNTERSIGN_TOKEN: `${TOKEN}\n` } }
export const documents = (text: string) =>
  parseAllDocuments(text).map((document) => document.toJS())

/** Registers the setup and cleanup for the tests of the calling file. */
export function useWebhooksProject(): void {
  beforeEach(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
    config = path.join(folder, 'countersign.yaml')
    out = path.join(folder, 'out')
    await mkdir(path.join(folder, 'policies'))
    await writeFile(config, CONFIG)
    await policy('signed.json', policyDocument({ name: 'signed' }))
    await policy('team.json', policyDocument({ name: 'signed', namespace: 'team-a' }))
    await policy('other.json', policyDocument({ name: 'other', spec: { failurePolicy: 'Ignore' } }))
  })

  afterEach(() => rm(folder, { recursive: true }))
}
