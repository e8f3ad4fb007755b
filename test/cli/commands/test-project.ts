import { generateKeyPairSync } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { countersign } from '../harness.ts'

export let folder: string
export let registry: LocalRegistry
const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const signer = localSigner(keys.privateKey)
export const at = (name: string) => path.join(folder, name)

export const PEM = () => JSON.stringify(keys.publicKey.export({ type: 'spki', format: 'pem' }))
export const image = (name: string) => `${registry.host}/${name}:1`

export const policy = ({
  name = 'signed',
  kind = 'ImageValidatingPolicy',
  spec = '',
  metadata = '',
  validations = '',
} = {}) => `apiVersion: policies.kyverno.io/v1
kind: ${kind}
metadata: { name: ${name}${metadata} }
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }
  validationConfigurations: { verifyDigest: false }
${spec}
  attestors:
    - name: release
      cosign: { key: { data: ${PEM()} }, ctlog: { insecureIgnoreTlog: true } }
  attestations:
    - name: provenance
      intoto: { type: https://slsa.dev/provenance/v1 }
  validations:
    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)
      message: not signed
${validations}`

export const pod = (name: string, from: string, more = '') => `apiVersion: v1
kind: Pod
metadata: { name: ${name}${more} }
spec: { containers: [{ name: a, image: "${image(from)}" }] }
`

export const result = (resource: string, expected: string, more = '') =>
  `  - { policy: signed, kind: Pod, isImageValidatingPolicy: true, resources: [${resource}], result: ${expected}${more} }\n`

export const testFile = (results: string, more = '') => `apiVersion: cli.kyverno.io/v1alpha1
kind: Test
metadata: { name: signatures }
policies: [policy.yaml]
resources: [resources.yaml]
${more}results:
${results}`

export const USUAL = () => ({
  'policy.yaml': policy(),
  'resources.yaml': `${pod('good', 'signed')}---\n${pod('bad', 'unsigned')}`,
})

let count = 0
export async function run(files: Record<string, string>, ...args: string[]) {
  const name = `case${count++}`
  for (const [file, text] of Object.entries(files)) {
    await mkdir(path.dirname(at(`${name}/${file}`)), { recursive: true })
    await writeFile(at(`${name}/${file}`), text)
  }
  const more = args.map((each) => each.replace('@', at(name)))
  const ran = await countersign(['test', at(name), '--plain-http', registry.host, ...more])
  const short = (text: string) => text.replaceAll(at(name), '@')
  return { ...ran, out: short(ran.out), err: short(ran.err), folder: at(name) }
}

/** Registers the hooks that start and stop the servers of a test file. */
export function useRegistry(): void {
  const start = process.cwd()
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-test-'))
    // In the checkout, the command would find its config.
    process.chdir(folder)
    registry = await startRegistry()
    for (const name of ['signed', 'unsigned']) {
      const target = { url: registry.url, repository: name }
      const descriptor = await pushImage(target, { text: name, tag: '1' })
      const image = { descriptor, reference: name }
      if (name === 'signed') {
        await signImage(target, image, [signer], 'tag')
        await signImage(target, image, [signer], 'dsse')
        const attested = {
          predicateType: 'https://slsa.dev/provenance/v1',
          predicate: {},
          layout: 'dsse' as const,
        }
        await attest(target, image, signer, attested)
      }
    }
  })

  afterAll(async () => {
    process.chdir(start)
    await Promise.all([registry.close(), rm(folder, { recursive: true })])
  })
}
