import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { clusterPolicy, imagePolicy, yamlOf } from './world.ts'

export const piped = (text: string) => ({
  input: (async function* () {
    yield Buffer.from(text)
  })(),
})
export const SIGNED = yamlOf([clusterPolicy({})])
export const PASSING = imagePolicy('**', { authorities: [{ static: { action: 'pass' } }] })

export const entry = (fields: object, more = {}) =>
  clusterPolicy({ attestors: [{ entries: [fields] }], ...more })
export const cert = pemOf(mintRoot())
