// Gives the project of 0.8.0 this release's defaults, vendors, a scan, a block list and a block.
import { cpSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { DIGEST, REGISTRY } from '../0.7.0/workloads.mjs'
import { SIGNER as EARLIER_SIGNER, registry, varyConfig, writeFiles } from '../0.8.0/setup.mjs'
import { countersign, data, read, words, work } from '../harness/workspace.mjs'

export * from '../0.8.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })
varyConfig('countersign', '"0.8"', '"0.9"')
varyConfig(
  'countersign',
  'registries:',
  `$&\n  copies: [{prefix: "${REGISTRY}/copies/acme", origin: "${REGISTRY}/acme"}]`,
)

// With `required`, a policy that checks only `containers` relies on the verifications of others. That
// would keep the scan and the block list in the webhook of default deny.
export const SIGNER = `${EARLIER_SIGNER}  validationConfigurations: {required: false}\n`
writeFiles({ 'mapped/policies/signed.yaml': SIGNER })

/** By `repository:tag`. */
export const DIGESTS = { 'shop/web:signed': DIGEST, 'stranger/app:signed': DIGEST }
for (const [repository, kind, content, type, tag] of JSON.parse(read(work, 'vendor-images.json'))) {
  const { digest } = registry.store(repository, kind, content, type, tag)
  if (tag) DIGESTS[`${repository}:${tag}`] = digest
}

export const pin = (image) => `${image}@${DIGESTS[image]}`

export const readPolicy = (name) => read(work, `mapped/policies/${name}.yaml`)

/** A signer's policy for the repositories below `name`. */
export const createSigner = (name) =>
  SIGNER.replace('name: signed', `name: ${name}`).replace(
    /matchImageReferences:.*/,
    `matchImageReferences: [{glob: "${REGISTRY}/${name}/*"}]`,
  )

/** The port at which a config with `BUNDLE_KEYS` finds its policy bundle. */
export const BUNDLE_PORT = 25116
export const BUNDLE_KEYS = `policyBundle: {url: "http://127.0.0.1:${BUNDLE_PORT}/policies.json", key: {file: ../test.pub}, onUnavailable: deny}`

export const WITH_CONTROLLER = varyConfig(
  'controller',
  /$/,
  `    server: https://localhost:25112
    caFile: ../fleet/tls.crt
    controller: {tokenEnv: CONTROLLER_TOKEN, audit: true, inventory: true}\n`,
)

/** Throws unless the command exits with 0. It prints its notes first, and the reason last. */
export async function run(line) {
  const { code, out, err } = await countersign(words(line))
  if (code !== 0) throw new Error(`${line} exits with ${code}: ${(err || out).slice(-200)}`)
}

/** Under `--record`, keeps what the release has written as an input of later runs. */
export function storeInput(file, text) {
  writeFiles({ [file]: text })
  cpSync(path.join(work, file), path.join(data, 'in', file))
}

/** Copies the project's policies to a folder of this name. Returns the flag of its config. */
export function copyProject(name) {
  cpSync(path.join(work, 'mapped/policies'), path.join(work, 'mapped', name), { recursive: true })
  return varyConfig(name, 'policies: policies', `policies: ${name}`)
}
