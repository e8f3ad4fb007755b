import { isDigest } from '../../../bytes.ts'
import type { Live } from '../../../engine/host-calls/types.ts'
import { parseReference } from '../../../image/reference.ts'
import { objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { Container } from './pod.ts'

/** The scope of cached verdicts. All clusters share it, because they share the config's logins. */
export const AUDIT_SCOPE = 'audit'

/** The manifests of an index that are searched for a config digest: more than there are platforms. */
const MAX_SEARCHED_MANIFESTS = 32

/** Looks tags up with a policy's credentials. The methods throw AdmissionError. */
export class TagLookup {
  readonly #live: Live
  readonly #signal: AbortSignal

  constructor(live: Live, signal: AbortSignal) {
    this.#live = live
    this.#signal = signal
  }

  /** The digest that the tag points to now. */
  async resolve(image: string, policy: CompiledPolicy): Promise<string> {
    return (await this.#open(policy).resolve(parseReference(image))).descriptor.digest
  }

  /**
   * The digest of the container's tag, if that is provably what runs: an index with the running
   * manifest in it, or an image with the running config.
   */
  async findEnclosing(container: Container, policy: CompiledPolicy): Promise<string | undefined> {
    const session = this.#open(policy)
    const { repository, descriptor } = await session.resolve(parseReference(container.image))
    const { digest } = descriptor
    const running = container.digest ?? container.configDigest
    if (digest === running) return digest
    const read = async (name: string) => (await session.manifest(repository, name))?.json ?? {}
    const manifest = await read(digest)
    const children = objectsAt(manifest, 'manifests').map((each) => stringAt(each, 'digest'))
    if (children.some((child) => child === running)) return digest
    if (container.configDigest === undefined) return undefined
    if (objectAt(manifest, 'config').digest === running) return digest
    for (const child of children.filter(isDigest).slice(0, MAX_SEARCHED_MANIFESTS)) {
      if (objectAt(await read(child), 'config').digest === running) return digest
    }
    return undefined
  }

  #open({ credentials }: CompiledPolicy) {
    const requester = { cluster: AUDIT_SCOPE, silent: [], timeMs: undefined }
    const session = this.#live.registry.session(this.#signal, requester)
    return credentials === undefined ? session : session.withCredentials(credentials)
  }
}
