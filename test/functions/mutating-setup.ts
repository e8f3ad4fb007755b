import { afterAll, beforeAll } from 'vitest'
import { fieldAt } from '#shared/json/fields.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { mark, mutating } from '#test/shared/engine/mutating/setup.ts'
import { matching } from '#test/shared/engine/validating/setup.ts'
import {
  createRelease,
  inEnv,
  pair,
  type ReleaseOptions,
  signedBy,
  startCluster,
} from './stale-webhooks-setup.ts'

export let world: World
export let signed: Awaited<ReturnType<World['push']>>
export const SETTINGS: Record<string, object> = {
  ignore: { failurePolicy: 'Ignore' },
  own: { webhookConfiguration: { timeoutSeconds: 5 } },
  again: { reinvocationPolicy: 'IfNeeded' },
  services: { ...matching({ resources: ['services'] }), failurePolicy: 'Ignore' },
  prod: inEnv('prod'),
  dev: inEnv('dev'),
}

/** `a b:own` stands for two policies that leave their names in the trail, beside one that pins. */
function release(words: string, options?: ReleaseOptions) {
  const policies = words.split(' ').map((word) => {
    const [key = '', setting = ''] = word.split(':')
    return mutating(key, [mark(key.replace('/', '.'))], SETTINGS[setting])
  })
  return createRelease(world, [...policies, signedBy(world, 'release', 'a')], options)
}

export async function trail(functions: string, webhooks: string, options?: ReleaseOptions) {
  const create = await startCluster(
    world,
    pair(await release(functions, options), await release(webhooks, options)),
  )
  const result = await create(signed.tagged)
  return result.status?.message || fieldAt(result.object, 'metadata', 'labels', 'trail')
}

export async function post(
  documents: object[],
  route: string,
  changes = {},
  options?: ReleaseOptions,
) {
  const { app, lines } = await createRelease(world, documents, options)
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(review(changes)),
  }
  const answer = await ask(app, `https://admission.example.com/v1/prod/${TOKEN}/${route}`, init, {})
  return answer.status === 200
    ? { ...JSON.parse(await answer.text()).response, line: lines[0] }
    : answer.status
}

export function useImages(): void {
  useHeldTimers()

  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('signed', ['release'])
    await world.push('unsigned', [])
  })
  afterAll(() => world.close())
}
