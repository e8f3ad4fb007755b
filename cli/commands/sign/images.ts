import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { isHostOnly, plainHosts } from '#cli/common/plain-http.ts'
import type { PushTarget } from '#cli/signing/connection.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { AdmissionError } from '#shared/errors.ts'
import { type AddressPolicy, createAddressPolicy } from '#shared/http/address.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { ImageReference } from '#shared/image/types.ts'
import { SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { createRegistryClient, type RegistryClientOptions } from '#shared/registry/client.ts'
import { readDescriptors } from '#shared/registry/manifest.ts'
import { toRepository } from '#shared/registry/resolve.ts'
import type { Descriptor, RegistrySession, Repository } from '#shared/registry/types.ts'
import type { SigningOptions } from './options.ts'

/** Manifests below one index that `--recursive` signs: the official images have about twenty. */
const MAX_RECURSIVE_MANIFESTS = 1000

export interface SigningSubject {
  /** The image that was named: this one, or the index above it. */
  reference: ImageReference
  /** `registry/repository`. */
  name: string
  descriptor: Descriptor
  /** The repository that receives its signature. */
  store: Repository
  target: PushTarget
}

/** An image that was named, and under `--recursive` the manifests below it. */
export interface NamedImage {
  subject: SigningSubject
  below: readonly SigningSubject[]
}

/** The images of a command line and the registries that they are in. */
export class Images {
  readonly #references: readonly ImageReference[]
  readonly #store: Repository | undefined
  readonly #options: SigningOptions
  readonly #addresses: AddressPolicy
  readonly #io: Io
  readonly #credentials: CredentialsPort
  readonly #targets = new Map<string, PushTarget>()
  /** A new session, so that each image has a budget of its own. */
  readonly session: () => RegistrySession

  /** Throws `IMAGE_REFERENCE_INVALID` or `CommandError`. Calls no registry. */
  constructor(
    io: Io,
    named: readonly string[],
    options: SigningOptions & Pick<RegistryClientOptions, 'noReferrersApi'>,
    credentials: CredentialsPort,
  ) {
    this.#references = named.map(imageNamed)
    this.#store = getStore(options.signatureRepository ?? (io.env.COSIGN_REPOSITORY || undefined))
    this.#options = options
    this.#io = io
    this.#credentials = credentials
    const repositories = [...this.#references.map(toRepository), this.#store ?? []].flat()
    // The user named these hosts, so they are allowed even if private.
    const { tokenHost = [] } = options
    const hosts = [...repositories.map(({ host }) => host), ...tokenHost]
    const reach = { allowedHosts: hosts, plainHttpHosts: plainHosts(options.plainHttp, hosts) }
    this.#addresses = createAddressPolicy('REGISTRY_FORBIDDEN_ADDRESS', reach)
    const client = createRegistryClient({
      fetch: nodeFetch,
      now: Date.now,
      credentials: credentials,
      ...reach,
      tokenHosts: Object.fromEntries(repositories.map(({ host }) => [host, tokenHost])),
      noReferrersApi: options.noReferrersApi,
      callTimeoutMs: SIGNING_CALL_MS,
    })
    this.session = () => client.session(io.signal)
  }

  /** Resolves each tag once, from the manifest's own bytes. Throws what the registry client does. */
  async resolve(): Promise<NamedImage[]> {
    const images: NamedImage[] = []
    for (const reference of this.#references) {
      const session = this.session()
      const repository = toRepository(reference)
      const manifestOf = async (requested: string) => {
        const manifest = await session.manifest(repository, requested)
        if (manifest !== undefined) return manifest
        const message = `${reference.text}: manifest ${requested} not found in the registry`
        throw new AdmissionError('REGISTRY_NOT_FOUND', message)
      }
      const { descriptor } = await manifestOf(reference.digest ?? reference.tag ?? 'latest')
      const below = new Map<string, Descriptor>()
      const walk = async (index: Descriptor): Promise<void> => {
        if (!/\b(index|list)\b/.test(index.mediaType)) return
        for (const child of readDescriptors((await manifestOf(index.digest)).json)) {
          if (below.has(child.digest)) continue
          if (below.set(child.digest, child).size > MAX_RECURSIVE_MANIFESTS) {
            throw badInput(`${reference.text} has more than ${MAX_RECURSIVE_MANIFESTS} manifests`)
          }
          await walk(child)
        }
      }
      if (this.#options.recursive) await walk(descriptor)
      images.push({
        subject: this.#subjectOf(reference, descriptor),
        below: [...below.values()].map((child) => this.#subjectOf(reference, child)),
      })
    }
    return images
  }

  #subjectOf(reference: ImageReference, descriptor: Descriptor): SigningSubject {
    const store = this.#store ?? toRepository(reference)
    const url = `${this.#addresses.baseUrl(store.host).protocol}//${store.host}`
    const { repository } = store
    const key = `${url}/${repository}`
    const target = this.#targets.get(key) ?? {
      url,
      repository,
      login: this.#credentials,
      tokenHosts: this.#options.tokenHost ?? [],
      fetch: nodeFetch,
      signal: this.#io.signal,
    }
    this.#targets.set(key, target)
    const name = `${reference.registry}/${reference.repository}`
    return { reference, name, descriptor, store, target }
  }
}

/** `registry/repository@digest`. */
export function formatPinned({ name, descriptor }: SigningSubject): string {
  return `${name}@${descriptor.digest}`
}

/** A bare `registry.example.com:5000` is a valid reference too, to an image on Docker Hub. */
function imageNamed(text: string): ImageReference {
  if (!isHostOnly(text)) return parseReference(text)
  throw badInput(`${text} is a host, not an image`)
}

function getStore(text: string | undefined): Repository | undefined {
  if (text === undefined) return undefined
  const reference = parseReference(text)
  if (reference.digest === undefined && !text.endsWith(`:${reference.tag}`)) {
    return toRepository(reference)
  }
  throw badInput(`the signature repository ${text} must have no tag or digest`)
}
