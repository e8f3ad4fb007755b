import { afterAll, beforeEach } from 'vitest'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { runningPod } from '#test/fakes/running.ts'
import { createWorld, policyText } from '#test/fakes/world.ts'
import { countersign } from '../harness.ts'
import { type SavedFiles, saved } from './saved-project.ts'

export const auth = { kind: 'basic', username: 'robot', password: 's3$ame' } as const
export const FILE = `SEAL=sealing-key\nROBOT=robot\nPASSWORD='${auth.password}'\n`
export const LACKS_PASSWORD =
  /variable PASSWORD is not set in the environment or in \S+secrets\.env/

export interface Setup {
  files?: SavedFiles
  env?: Record<string, string>
  registries?: object
  config?: object
  spec?: string
}

/** Two registries that need a login and have the same signed image, and projects that use the first. */
export async function startRegistries() {
  const world = await createWorld()
  const [locked, other] = [await startRegistry({ auth }), await startRegistry({ auth })]
  const { digest } = await world.push('api', ['release'])
  for (const each of [locked, other])
    for (const entry of world.registry.repositories) each.repositories.set(...entry)
  afterAll(() => Promise.all([world, locked, other].map((each) => each.close())))
  beforeEach(() => {
    for (const each of [locked, other]) each.requests.length = 0
    locked.failures.clear()
  })

  const imageAt = ({ host }: { host: string }) => `${host}/api:1.0@${digest}`
  const IMAGE = imageAt(locked)
  const LOGIN = { host: locked.host, usernameEnv: 'ROBOT', passwordEnv: 'PASSWORD' }
  const DOCKER = JSON.stringify({ auths: { [locked.host]: auth } })

  async function createProject({ files, env: given, registries, config, spec = '' }: Setup = {}) {
    const pod = runningPod('api', [[IMAGE, IMAGE]])
    const { at } = await saved({
      'countersign.yaml': JSON.stringify({
        policies: 'policies',
        endpoint: 'https://admission.shop.test',
        outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
        registries: { plainHttp: [locked.host, other.host], credentials: [LOGIN], ...registries },
        clusters: [{ name: 'prod', tokens: ['a'.repeat(64)], replacements: { validHours: 24 } }],
        ...config,
      }),
      'policies/signed.yaml': policyText(world.keys, {
        spec: `  matchImageReferences: [{glob: "127.0.0.1:*"}]\n${spec}`,
      }),
      'pod.json': JSON.stringify(pod),
      'secrets.env': FILE,
      ...files,
    })
    const file = at('countersign.yaml')
    const env = Object.freeze({ HOME: at('.'), PATH: at('.'), ...given })
    function run(line: string) {
      const args = line.split(' ').map((each) => each.replace(/^@(.*)/, (_, name) => at(name)))
      return countersign([...args, '--config', file], { env })
    }
    return { at, file, env, run }
  }

  const listSent = ({ requests } = locked) => [
    ...new Set(
      requests.flatMap(({ headers }) => headers.authorization?.split(' ')[1] ?? []).map(atob),
    ),
  ]

  return { locked, other, imageAt, IMAGE, LOGIN, DOCKER, createProject, listSent }
}
