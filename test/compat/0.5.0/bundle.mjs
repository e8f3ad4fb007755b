// Today's functions and controller follow a bundle that the release signed.
import path from 'node:path'
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { Registry } from '../harness/registry.mjs'
import { callFunctions, countersign, read, routePorts, words, work } from '../harness/workspace.mjs'
import { cluster, createPodOf, decodePatch, findMissing, listWorkloads, TOKEN } from './setup.mjs'

/** The port at which the stored config finds its policy bundle. */
const BUNDLE_PORT = 25115

const compare = (name, value) => compareRecorded('bundle', name, value, findMissing)

export async function checkBundle() {
  const store = new Registry({ '/policies.json': read(work, 'rewriting/policies.json') })
  routePorts({ [BUNDLE_PORT]: await store.start() })
  cluster.objects = listWorkloads()
  const built = await countersign(
    words('build --config rewriting/following.yaml --out rewriting/dist'),
  )
  if (built.code !== 0) return check('bundle: build', () => [expectCode(built, 0)])
  const pod = {
    ...createPodOf('shop/web:unsigned'),
    metadata: { name: 'mirror', namespace: 'shop' },
  }
  const calls = [
    {
      to: 'mutate',
      path: `/v1/prod/${TOKEN}/mpol/mutate`,
      query: 'timeout=30s&explain=true',
      body: createReview(pod),
    },
    { to: 'controller', event: { cluster: 'prod' } },
  ]
  const ran = await callFunctions(path.join(work, 'rewriting/dist'), calls).catch(
    (thrown) => thrown,
  )
  if (ran instanceof Error)
    return check('bundle: the functions start', () => [shorten(ran.message)])
  const [rewrite, run] = ran.answers
  await check('bundle: an annotation lets a rewrite end verification', () => {
    const { response, explanation } = rewrite.review
    return compare('rewrite', { response: decodePatch(response), policies: explanation.policies })
  })
  await check('bundle: the controller audits by a policy for the background', () =>
    compare('audit', run.log.find(({ event }) => event === 'controller').audit),
  )
}
