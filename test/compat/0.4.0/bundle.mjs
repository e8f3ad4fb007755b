// Today's functions run the MutatingPolicies of a bundle that the release signed.
import path from 'node:path'
import { check, compareRecorded, expectCode, shorten } from '../harness/checks.mjs'
import { createReview } from '../harness/cluster.mjs'
import { callFunctions, countersign, words, work } from '../harness/workspace.mjs'
import { createPod, decodePatch, findMissing, TOKEN } from './setup.mjs'

const pod = createPod('web')
const template = { metadata: { labels: { app: 'web' } }, spec: pod.spec }
const deployment = { ...pod, apiVersion: 'apps/v1', kind: 'Deployment', spec: { template } }

/** By name: the function, the route and the object. */
const REVIEWS = {
  'runs all policies': ['mutate', 'mpol/mutate', pod],
  'runs an apply configuration': ['mutate', 'mpol/mutate/add-team', pod],
  'runs a JSON patch': ['mutate', 'mpol/mutate/no-token', pod],
  'changes a Deployment by autogen': ['mutate', 'mpol/mutate/add-team', deployment],
  'skips a Pod by a match condition': ['mutate', 'mpol/mutate/no-token', createPod('agent')],
  'runs a namespaced policy': ['mutate', 'nmpol/mutate', pod],
  'leaves another namespace alone': ['mutate', 'nmpol/mutate', createPod('web', {}, 'lab')],
  'runs all policies on Workers': ['worker', 'mpol/mutate', pod],
}

export async function checkBundle() {
  const built = await countersign(
    words('build --config mutating/following.yaml --out mutating/dist'),
  )
  if (built.code !== 0) return check('bundle: build', () => [expectCode(built, 0)])
  const calls = Object.values(REVIEWS).map(([to, route, object]) => ({
    to,
    path: `/v1/prod/${TOKEN}/${route}`,
    query: 'timeout=30s&explain=true',
    body: createReview(object),
  }))
  const ran = await callFunctions(path.join(work, 'mutating/dist'), calls).catch((thrown) => thrown)
  if (ran instanceof Error)
    return check('bundle: the functions start', () => [shorten(ran.message)])
  for (const [index, name] of Object.keys(REVIEWS).entries()) {
    await check(`bundle: ${name}`, () => {
      const { review, log, error } = ran.answers[index]
      if (error) return [shorten(error)]
      const events = log
        .filter(({ event }) => event === 'policy')
        .map(({ policy, policyKind, status, action, mutated }) => ({
          policy,
          policyKind,
          status,
          action,
          mutated,
        }))
      const answer = { ...review, response: decodePatch(review.response), events }
      return compareRecorded('bundle', name, answer, findMissing)
    })
  }
}
