// A workload whose images all count in the entries of the verified list. An entry leaves out the
// images that its policy does not cover, so a Pod that differs only in those would match it too.
import { read, work } from '../harness/workspace.mjs'
import { listWorkloads, PORTS, registry } from './setup.mjs'

/** The policy that denies covers the first two, and the policy on trial the others. */
const REPOSITORIES = ['shop/first', 'shop/second', 'google/first', 'google/second']

// A signature is about a digest, so it also verifies the copies of an image.
for (const [repository, ...entry] of JSON.parse(read(work, 'images.json'))) {
  if (repository === 'shop/web') for (const copy of REPOSITORIES) registry.store(copy, ...entry)
}

/** Each policy covers two of its containers and one of its volumes. */
export function createCoveredWorkload() {
  const deployment = listWorkloads().find(
    ({ kind, metadata }) => kind === 'Deployment' && metadata.name === 'idle',
  )
  const { spec } = deployment.spec.template
  const [, version] = spec.containers[0].image.split('shop/web')
  const images = REPOSITORIES.map((each) => `127.0.0.1:${PORTS.registry}/${each}${version}`)
  spec.containers = images.map((image, at) => ({ name: `app-${at}`, image }))
  spec.initContainers = []
  spec.volumes = [0, 2].map((at) => ({ name: `files-${at}`, image: { reference: images[at] } }))
  return { ...deployment, metadata: { ...deployment.metadata, name: 'covered', uid: 'covered' } }
}
