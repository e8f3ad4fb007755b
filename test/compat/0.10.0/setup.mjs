// Gives the project of 0.9.0 this release's defaults and keys, a trial, and an exception for every namespace.
import { cpSync, rmSync } from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  createSigner,
  DIGESTS,
  readPolicy,
  registry,
  toTrial,
  varyConfig,
  writeFiles,
} from '../0.9.0/setup.mjs'
import { read, work } from '../harness/workspace.mjs'

export * from '../0.9.0/setup.mjs'

cpSync(fileURLToPath(new URL('data/in', import.meta.url)), work, { recursive: true })

export const CONTACT = '#platform-team'

for (const name of ['countersign', 'controller']) {
  const file = `mapped/${name}.yaml`
  const keys = `contact: "${CONTACT}"\nexceptions: {clusterWide: [mesh/sidecar]}`
  const text = read(work, file)
    .replace(/^defaults:.*/, `${keys}\ndefaults: "0.10"`)
    // The digest map has older reasons for twins and for parting a trial, which would hide the new ones.
    .replace(', tags: true', '')
    .replace(
      'webhooks: {',
      '$&objectSelector: {matchExpressions: [{key: unchecked, operator: DoesNotExist}]}, ',
    )
  writeFiles({ [file]: text })
}

export const SLOW = readPolicy('slow')

// These policies would only cost time, since nothing about them is new.
for (const name of ['slow', 'printed/acme', 'printed/built', 'printed/multi'])
  rmSync(path.join(work, `mapped/policies/${name}.yaml`))

// Both fail open, so only the verified list parts their webhooks. The trial wants another key.
const LENIENT = createSigner('lenient')
const CANDIDATE = LENIENT.replace('name: lenient', 'name: candidate').replace(
  /data: \|.*END PUBLIC KEY-----/s,
  `data: ${JSON.stringify(read(work, 'second.pub'))}`,
)
writeFiles({
  'mapped/policies/lenient.yaml': `${LENIENT}  failurePolicy: Ignore\n`,
  'mapped/policies/candidate.yaml': toTrial(CANDIDATE),
})

function store(repository, kind, content, type, tag) {
  const { digest } = registry.store(repository, kind, content, type, tag)
  if (tag) DIGESTS[`${repository}:${tag}`] = digest
}

for (const entry of JSON.parse(read(work, 'keyless-images.json'))) store(...entry)

for (const [repository, ...entry] of JSON.parse(read(work, 'images.json'))) {
  if (repository !== 'shop/web') continue
  for (const other of ['lenient/app', 'mesh/proxy']) store(other, ...entry)
  if (entry[3] === 'unsigned') store('mesh/proxy', ...entry.slice(0, 3), '1')
}

// `docker push` gives a copy other media types, and so another digest, but keeps its config.
const DOCKER = 'application/vnd.docker.distribution.manifest.v2+json'
const [, , blocked] = JSON.parse(read(work, 'vendor-images.json')).find(
  (entry) => entry[4] === 'bad',
)
store(
  'stranger/app',
  'manifests',
  JSON.stringify({ ...JSON.parse(blocked), mediaType: DOCKER }),
  DOCKER,
  'pushed',
)

/** Writes a folder of policies, and a config with only these `keys` before it. Returns the config's flag. */
export function writeProjectWith(name, documents, keys = 'defaults: "0.10"') {
  writeFiles({ [`mapped/${name}/all.yaml`]: documents.join('---\n') })
  return varyConfig(name, /^.*\npolicies: policies/s, `${keys}\npolicies: ${name}`)
}

/** Returns the flags of a project's configs with "0.10" and with "0.9". */
export const writeBoth = (name, documents, keys = '') =>
  ['0.10', '0.9'].map((value) =>
    writeProjectWith(`${name}-${value}`, documents, `defaults: "${value}"\n${keys}`),
  )
