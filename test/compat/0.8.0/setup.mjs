// Gives the project of 0.7.0 this release's defaults and a default-deny policy, and adds images.
import { cpSync, rmSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { createPod, json, registry, varyConfig, writeFiles } from '../0.7.0/setup.mjs'
import { createSpec, REGISTRY } from '../0.7.0/workloads.mjs'
import { read, work } from '../harness/workspace.mjs'

export * from '../0.7.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })
varyConfig('countersign', '"0.7"', '"0.8"')
// These signers have a webhook of their own, which the default-deny policy would join.
rmSync(path.join(work, 'mapped/policies/teams.yaml'))

// Each of these repositories gets the tags `signed` and `unsigned`.
for (const [repository, ...entry] of JSON.parse(read(work, 'images.json'))) {
  if (repository !== 'shop/web') continue
  for (const other of ['acme/app', 'acme/tools', 'stranger/app']) registry.store(other, ...entry)
}

export const SIGNER = read(work, 'mapped/policies/signed.yaml')
/** The policy, and its exception for `shop/vendor`. */
export const DEFAULT_DENY = read(work, 'mapped/policies/unknown-signers.yaml')

export const toTrial = (policy) => policy.replace('[Deny]', '[Audit]')
export const ACME_SIGNER = SIGNER.replace('name: signed', 'name: acme').replace(
  /matchImageReferences:.*/,
  `matchImageReferences: [{glob: "${REGISTRY}/acme/*"}]`,
)

/** Writes a folder of policies and a config with these further `keys`. Returns the config's flag. */
export function writeProject(name, documents, keys = '') {
  writeFiles({ [`mapped/${name}/all.yaml`]: documents.join('---\n') })
  return varyConfig(name, 'policies: policies', `policies: ${name}\n${keys}`)
}

/** `pods` has, by name, an image of the registry and a namespace other than `shop`. */
export const createPods = (pods) =>
  Object.entries(pods).map(([name, [image, namespace]]) =>
    createPod(name, createSpec(`${REGISTRY}/${image}`), namespace),
  )

/** Returns the file's name. */
export function writeObjects(file, items) {
  writeFiles({ [file]: JSON.stringify({ apiVersion: 'v1', kind: 'List', items }) })
  return file
}

/** What `simulate` says of each object, by its name. */
export const readVerdicts = (answer) =>
  Object.fromEntries(
    json(answer).requests.map(({ title, verdict, status, warnings, object }) => [
      title.split('/').at(-1),
      verdict === 'admitted'
        ? { image: object.spec.containers[0].image, isWarned: warnings.length > 0 }
        : `${verdict} ${status.code}`,
    ]),
  )
