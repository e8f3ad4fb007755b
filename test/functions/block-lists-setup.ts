import { beforeAll, expect } from 'vitest'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { FetchPort } from '#shared/ports.ts'
import { FrontEnd, type Habits, READER, refuse } from '#test/fakes/front-end.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { type PushedImage, podWith } from '#test/fakes/world.ts'
import {
  byKey,
  byNotary,
  PROVENANCE,
  policy,
  root,
  useWorld,
  validity,
  world,
} from '#test/shared/engine/attestations/setup.ts'
import { dockerSecret, serveTenants } from './pull-secrets-setup.ts'

/** What puts an image on the list. */
export const MARKS = ['tag', 'dsse', 'oci11', 'att tag', 'att bundle', 'notary'] as const
export type Mark = (typeof MARKS)[number]

/** Who has which login. `team` may read the images, and not the repository of the list. */
export const LOGINS = {
  config: { config: READER.username },
  "config, beside the team's pull secret": { config: READER.username, secret: 'team' },
  'a pull secret': { secret: READER.username },
  "the team's pull secret": { secret: 'team' },
  nobody: {},
} satisfies Record<string, { config?: string; secret?: string }>

const page = (status: number, headers = {}) =>
  new Response('<html>No such site</html>', {
    status,
    headers: { 'content-type': 'text/html', ...headers },
  })

/** What takes the place of the right answer. None is the registry's word that nothing is there. */
export const FAULTS = {
  'a page with 404': () => page(404),
  "a page with 404 and the registry's header": () =>
    page(404, { 'docker-distribution-api-version': 'registry/2.0' }),
  'a page with 400': () => page(400),
  'a page with 200': () => page(200),
  'a page with 403': () => page(403),
  'a page with 503': () => page(503),
  "a gateway's JSON with 404": () => Response.json({ message: 'no route' }, { status: 404 }),
  'an empty 404': () => new Response(null, { status: 404 }),
  "Go's 404": () => new Response('404 page not found\n', { status: 404 }),
  'an empty 200': () => new Response(null),
  'an empty object': () => Response.json({}),
  'status 204': () => new Response(null, { status: 204 }),
  'a redirect to a login page': () => Response.redirect(`http://${STORAGE}/login`, 302),
  'a cut connection': () => Promise.reject(new TypeError('the connection was cut')),
  'half of the answer': async (right) => {
    const response = await right()
    const text = await response.text()
    const headers = new Headers(response.headers)
    headers.delete('content-length')
    return new Response(text.slice(0, text.length / 2), { status: response.status, headers })
  },
} satisfies Record<string, (right: () => Promise<Response>) => Response | Promise<Response>>

export interface Fault {
  /** Tested against a request's path. */
  on: RegExp
  answer: keyof typeof FAULTS | (() => Response)
  /** How many of those requests pass first, and how many then fail. */
  after?: number
  times?: number
}

export interface Scene {
  habits?: Partial<Habits>
  mark?: Mark
  /** The repository of the list; by default each image's own. */
  list?: string | undefined
  login?: keyof typeof LOGINS
  faults?: readonly Fault[]
  /** Whether the config names a registry that answers the referrers API with a page, or `wrongly` any. */
  isNamed?: boolean | 'wrongly'
}

/** It is only ever answered in this process. */
const STORAGE = 'storage.test'
export const LIST = 'security/blocked'

export const images = {} as Record<Mark | 'clean', PushedImage>

/** Registers the hooks that push one image with each mark, and one without. */
export function useBlockedImages(): void {
  useHeldTimers()
  useWorld()
  beforeAll(async () => {
    images.clean = await world.push('shop/clean', [])
    for (const mark of MARKS) {
      const image = await world.push(`shop/${mark.replace(' ', '-')}`, [])
      images[mark] = image
      for (const repository of [image.target.repository, LIST])
        await block({ ...image, target: { ...image.target, repository } }, mark)
    }
  })
}

function block(image: PushedImage, mark: Mark): Promise<unknown> {
  const { target, descriptor } = image
  const signer = world.signers.release
  if (mark === 'notary')
    return signNotary(target, descriptor, [mint({ issuer: root, validity }), root])
  if (mark === 'att tag') return attest(target, image, signer, { ...PROVENANCE, layout: 'tag' })
  if (mark === 'att bundle') return attest(target, image, signer, PROVENANCE)
  return signImage(target, image, [signer], mark)
}

function createPolicy({ mark = 'tag', list }: Scene): string {
  const source = list && { source: { repository: `${world.registry.host}/${list}` } }
  const attestor =
    mark === 'notary'
      ? byNotary(root)
      : { name: 'release', cosign: { ...byKey('release').cosign, ...source } }
  const count = mark.startsWith('att')
    ? 'verifyAttestationSignatures(i, attestations.slsa,'
    : 'verifyImageSignatures(i,'
  const expression = `images.containers.all(i, ${count} [attestors.${attestor.name}]) == 0)`
  return policy({
    attestors: [attestor],
    validations: [{ expression, message: 'on the block list' }],
    spec: { validationConfigurations: { required: false } },
  })
}

/** A server with a block list, whose registry stands behind a front end. */
export async function serveBlockList(scene: Scene) {
  const { host, url } = world.registry
  const places = { origin: url, upstream: url, storage: `http://${STORAGE}` }
  const frontEnd = new FrontEnd(places, scene.habits)
  const faults = (scene.faults ?? []).map((fault) => ({ ...fault, seen: 0 }))
  const fetch: FetchPort = async (address, init) => {
    const { pathname } = new URL(address)
    if (pathname === '/login') return page(200)
    const right = () => frontEnd.fetch(address, init)
    const { answer } =
      faults.find((fault) => {
        const { on, after = 0, times = Number.POSITIVE_INFINITY } = fault
        return on.test(pathname) && ++fault.seen > after && fault.seen <= after + times
      }) ?? {}
    return (typeof answer === 'string' ? FAULTS[answer] : answer)?.(right) ?? right()
  }
  const { config, secret }: { config?: string; secret?: string } = LOGINS[scene.login ?? 'config']
  const { password } = READER
  const { send } = await serveTenants(world, {
    fetch,
    policy: createPolicy(scene),
    registries: {
      plainHttp: [host, STORAGE],
      ...(scene.isNamed === 'wrongly' && { noReferrersApi: [host] }),
      ...(scene.isNamed && scene.habits?.referrers === 'a page' && { noReferrersApi: [host] }),
      credentials: config ? [{ host, usernameEnv: 'NAME', passwordEnv: 'WORD' }] : [],
    },
    env: { NAME: config ?? '', WORD: password },
    objects: secret ? [dockerSecret('a', 'login', { [host]: { username: secret, password } })] : [],
  })
  return {
    frontEnd,
    fix: () => faults.splice(0),
    /** Sends a Pod through both phases: `admitted`, `blocked`, or the message of an error. */
    async admit(image: string): Promise<string> {
      const pod = podWith([image], { name: 'web', namespace: 'a' })
      const imagePullSecrets = secret ? [{ name: 'login' }] : []
      const sent = { ...pod, spec: Object.assign({ imagePullSecrets }, pod.spec) }
      const { patch } = await send('mutate', { namespace: 'a', object: sent })
      const object = applyPatch(sent, JSON.parse(patch || '[]'))
      const { said } = await send('validate', { namespace: 'a', object })
      return said.includes('failed: on the block list') ? 'blocked' : said
    },
  }
}

export const lacking = (code: string) => () => refuse(404, code)

export const ERROR = expect.stringMatching(/^Policy built error: /)

/** What becomes of the image with the scene's mark, and of the one without. */
export async function admitBoth(
  scene: Scene,
  name: 'tagged' | 'pinned' = 'tagged',
): Promise<string[]> {
  const { admit } = await serveBlockList(scene)
  return [await admit(images[scene.mark ?? 'tag'][name]), await admit(images.clean[name])]
}
