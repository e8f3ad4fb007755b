// The registry that the stored configs, webhooks and lists of 0.3.0 and later name, with all their images.
import { Registry } from './registry.mjs'
import { locateStored, read, routePorts } from './workspace.mjs'

export const REGISTRY_PORT = 25110
export const REGISTRY = `127.0.0.1:${REGISTRY_PORT}`

/** An image for each way to pass the policies of 0.9.0's project. */
export const GOOD = {
  own: 'shop/web:signed',
  vendor: 'acme/app:1',
  copy: 'copies/acme/app:1',
  attested: 'built/app:attested',
  'both-platforms': 'multi/app:both',
  'of-another-webhook': 'slow/app:1',
  'fresh-scan': 'scanned/app:fresh',
  // This scan is too old 15 hours after the release wrote its list.
  'aging-scan': 'scanned/app:aging',
  'exempt-tag': 'tools/debug:1',
}

/** Likewise for each way to fail them. */
export const BAD = {
  stranger: 'stranger/app:signed',
  'second-key': 'acme/app:second-key',
  'forged-copy': 'copies/acme/app:forged',
  'not-attested': 'built/app:plain',
  'one-platform': 'multi/app:one',
  'only-the-index': 'multi/app:index',
  'old-scan': 'scanned/app:old',
  'only-scanned': 'scanned/stranger:fresh',
  revoked: 'tools/debug:revoked',
  blocked: 'acme/app:bad',
  'blocked-under-another-name': 'shop/web:bad',
}

/** By `repository:tag`. */
export const DIGESTS = {}

export const pin = (image) => `${image}@${DIGESTS[image]}`

const readEntries = (release, file) => JSON.parse(read(locateStored(release, 'in', file)))
const registry = new Registry({
  '/policies.json': read(locateStored('0.3.0', 'in/bundle/policies.json')),
})

function store(repository, kind, content, type, tag) {
  const { digest } = registry.store(repository, kind, content, type, tag)
  if (tag) DIGESTS[`${repository}:${tag}`] = digest
}

/** A signature is about a digest, so each of these gets the tags `signed` and `unsigned` of `shop/web`. */
const COPIES = ['acme/app', 'acme/tools', 'stranger/app', 'lenient/app', 'mesh/proxy']
/** These tags point to the unsigned image. */
const UNSIGNED = ['shop/vendor:1', 'shop/web:moved', 'mesh/proxy:1']

for (const [repository, kind, content, type, tag] of readEntries('0.3.0', 'images.json')) {
  store(repository, kind, content, type, tag)
  if (repository !== 'shop/web') continue
  for (const copy of COPIES) store(copy, kind, content, type, tag)
  for (const [other, otherTag] of tag === 'unsigned' ? UNSIGNED.map((each) => each.split(':')) : [])
    store(other, kind, content, type, otherTag)
}

const vendors = readEntries('0.9.0', 'vendor-images.json')
for (const entry of [...vendors, ...readEntries('0.10.0', 'keyless-images.json')]) store(...entry)

// `docker push` gives a copy other media types, and so another digest, but keeps its config.
const DOCKER = 'application/vnd.docker.distribution.manifest.v2+json'
const [, , blocked] = vendors.find((entry) => entry[4] === 'bad')
const pushed = JSON.stringify({ ...JSON.parse(blocked), mediaType: DOCKER })
store('stranger/app', 'manifests', pushed, DOCKER, 'pushed')

// The images that 0.1.0 has recorded are at a port of their own.
const first = new Registry()
first.storeLayouts(locateStored('0.1.0', 'tests/images/127.0.0.1_28000'))

routePorts({ [REGISTRY_PORT]: await registry.start(), 28000: await first.start() })
