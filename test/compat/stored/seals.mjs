// Without a registry, only the facts in a seal can admit a Pod.
import path from 'node:path'
import { createCall } from '../harness/answers.mjs'
import { GOOD, pin } from '../harness/images.mjs'
import { createNamedWorkload, createPods, toNextPod } from '../harness/objects.mjs'
import { TOKEN } from '../harness/setup.mjs'
import { callFunctions, locateStored, read, run, work } from '../harness/workspace.mjs'
import { FIRST, toLoading } from './projects.mjs'

const SEAL = 'countersign.dev/seal'

const readJson = (...parts) => JSON.parse(read(locateStored(...parts)))

/** By name: the image and the namespace of each Pod that 0.10.0 has sealed and admitted. */
export const SEALED_PODS = {
  signed: [pin(GOOD.own)],
  'exempt-in-its-namespace': [pin('shop/vendor:1')],
  'exempt-everywhere': ['mesh/proxy:1', 'lab'],
}

/** Calls validate for each of these Pods, with its stored annotations and at the time of the last seal. */
function toCalls(release, pods) {
  const stored = readJson(release, 'in/seals.json')
  const times = pods.map(({ metadata }) => {
    const [, , body] = stored[metadata.name][SEAL].split('.')
    return JSON.parse(Buffer.from(body, 'base64url')).iat
  })
  const calls = pods.map(({ metadata, ...pod }) =>
    createCall(`/v1/prod/${TOKEN}/ivpol/validate`, {
      ...pod,
      metadata: { ...metadata, annotations: stored[metadata.name] },
    }),
  )
  return { calls, env: { COMPAT_NOW: String(Math.max(...times)) } }
}

export const SEALS = {
  rows: [
    [
      '0.1.0',
      '0.1.0/config/live.yaml',
      (release) => {
        const call = { to: 'validate', path: `/v1/prod/${FIRST.token}/ivpol/validate` }
        const body = readJson(release, 'seal/validate-review.json')
        return { calls: [{ ...call, query: 'timeout=10s', body }], env: FIRST.env }
      },
    ],
    [
      '0.9.0',
      '0.9.0/countersign.yaml',
      (release) =>
        toCalls(
          release,
          Object.keys(readJson(release, 'in/seals.json')).map(createNamedWorkload).map(toNextPod),
        ),
    ],
    ['0.10.0', '0.10.0/countersign.yaml', (release) => toCalls(release, createPods(SEALED_PODS))],
  ],
  async open(release, config, listCalls) {
    await run(`build --config ${toLoading(config)} --out ${release}/dist`)
    const { calls, env } = listCalls(release)
    const call = (some) => callFunctions(path.join(work, release, 'dist'), some, env)
    const { answers } = await call(calls)
    // Beside a block, validate tries to resolve an exempt tag, and admits it if it cannot.
    const { connections } = await call(
      calls.filter(({ body }) => body.request.object.metadata.name !== 'exempt-everywhere'),
    )
    return [
      ...answers.flatMap(({ review: { response }, log }, index) => {
        const { name } = calls[index].body.request.object.metadata
        const { seal } = log.find(({ event }) => event === 'decision')
        return [
          !response.allowed && `${name} is denied: ${response.status.message}`,
          seal !== 'open' && `the seal of ${name} is ${seal}`,
        ]
      }),
      connections.length > 0 && `validate has asked ${connections[0]}`,
    ]
  },
}
