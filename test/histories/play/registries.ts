import { setImmediate } from 'node:timers/promises'
import { createAttestationLayer, tagLayer } from '#cli/emulators/publish/formats.ts'
import { OCI_MANIFEST, type PushedLayer } from '#cli/emulators/publish/push.ts'
import { RegistryGate } from '#cli/emulators/registry/auth.ts'
import { type RegistryReply, route } from '#cli/emulators/registry/routes.ts'
import { StoredRepository } from '#cli/emulators/registry/store.ts'
import { attestationTag, signatureTag } from '#shared/signature/layouts/cosign.ts'
import { SCAN, scanOf } from '#test/fakes/scans.ts'
import type { Evidence, Registry } from '../attempt.ts'
import type { Build, Claim, Config, Outage, RegistryFault, RegistryStep } from '../history.ts'
import { CA_HOST, CACHE, ORIGIN, parseName } from '../names.ts'
import { type Clock, HOUR_MS } from './clock.ts'
import { BUILDS, CONFIGS, getDigest, KEYS, toBlob } from './images.ts'
import { getNotarySignature, writeCrl } from './notary.ts'

/** Each type, what the attestor writes, and how a policy reads that. */
export const CLAIMS: Record<
  Claim,
  { type: string; write(time: number, hasFailed: boolean): object; passed: string; date?: string }
> = {
  provenance: {
    type: 'https://slsa.dev/provenance/v1',
    write: (time, hasFailed) => ({
      runDetails: {
        builder: { id: hasFailed ? 'laptop' : 'pipeline' },
        metadata: { finishedOn: new Date(time).toISOString() },
      },
    }),
    passed: "runDetails.builder.id == 'pipeline'",
  },
  scan: {
    type: SCAN,
    write: (time, hasFailed) => (hasFailed ? scanOf(time, 'CRITICAL') : scanOf(time)),
    passed: 'scanner.result.Results.all(each, !has(each.Vulnerabilities))',
    date: 'metadata.scanFinishedOn',
  },
  review: {
    type: 'https://slsa.dev/verification_summary/v0.2',
    write: (time, hasFailed) => ({
      time_verified: new Date(time).toISOString(),
      verification_result: hasFailed ? 'FAILED' : 'PASSED',
    }),
    passed: "verification_result == 'PASSED'",
    date: 'time_verified',
  },
  result: {
    type: 'https://in-toto.io/attestation/svr/v0.1',
    write: (time, hasFailed) => ({
      timeCreated: new Date(time).toISOString(),
      properties: hasFailed ? [] : ['APPROVED'],
    }),
    passed: "properties.exists(each, each == 'APPROVED')",
    date: 'timeCreated',
  },
  test: {
    type: 'https://in-toto.io/attestation/test-result/v0.1',
    write: (time, hasFailed) => ({ result: hasFailed ? 'FAILED' : 'PASSED', url: `run/${time}` }),
    passed: "result == 'PASSED'",
  },
}

const DOCKER_MANIFEST = 'application/vnd.docker.distribution.manifest.v2+json'

const toReply = (status: number, type: string, text: string, more = {}): RegistryReply => ({
  status,
  headers: { 'content-type': type, ...more },
  body: Buffer.from(text),
})

const FAULTS: Record<RegistryFault, RegistryReply> = {
  'answers 503': toReply(503, 'text/plain', 'unavailable'),
  'answers 429': toReply(429, 'text/plain', 'slow down'),
  'shows a web page': toReply(404, 'text/html', '<html>Not Found</html>'),
  'denies access': toReply(403, 'application/json', '{"errors":[{"code":"DENIED"}]}'),
  'hides all': toReply(404, 'application/json', '{"errors":[{"code":"NAME_UNKNOWN"}]}'),
}

const CHALLENGE = toReply(401, 'text/plain', 'log in', { 'www-authenticate': 'Basic realm="all"' })

/** Signing takes longer than most requests, and many histories have the same signatures. */
const signatures = new Map<string, Promise<PushedLayer>>()

/** All registries of a history, in memory, and what the rules know of them. */
export class Registries {
  known: Registry = { tags: {}, evidence: [] }
  readonly #clock: Clock
  readonly #repositories = new Map<string, StoredRepository>()
  readonly #gate = new RegistryGate(undefined, () => '')

  readonly #cache: Config['cache']
  /** The repositories of which an image has been pulled since the last push. */
  readonly #pulled = new Set<string>()
  readonly #revoked = new Set<Build>()

  constructor(clock: Clock, { cache }: Config) {
    this.#clock = clock
    this.#cache = cache
  }

  async take(step: RegistryStep): Promise<void> {
    const { repository, tag, digest: build = 'b1' } = parseName(step.image)
    const { evidence, tags } = this.known
    const now = this.#clock.getHours()
    this.#pulled.clear()
    if (step.do === 'tag') return this.#setTag(repository, tag!, step.build)
    if (step.do === 'revoke') {
      this.#revoked.add(build)
      return this.#setEvidence(evidence)
    }
    if (step.do === 'copy') {
      const [copy, copied] = [repository.replace(ORIGIN, CACHE), tags[`${repository}:${tag}`]]
      this.#setTag(copy, tag!, copied)
      if (!step.withSignatures || copied === undefined) return
      // A copy replaces the tags that hold the signatures and attestations.
      const isOfBuild = (each: Evidence) => each.build.startsWith(copied)
      const own = evidence.filter((each) => each.repository === repository && isOfBuild(each))
      const others = evidence.filter((each) => each.repository !== copy || !isOfBuild(each))
      return this.#setEvidence([...others, ...own.map((each) => ({ ...each, repository: copy }))])
    }
    const about = { repository, build, by: step.by }
    if (step.do === 'attest') {
      const { claim, hasFailed, daysOld = 0 } = step
      const time = claim === 'test' ? now : now - daysOld * 24
      return this.#setEvidence([
        ...evidence,
        { ...about, claim, time, ...(hasFailed && { hasFailed }) },
      ])
    }
    const others = evidence.filter(
      (each) =>
        each.claim || each.repository !== repository || each.build !== build || each.by !== step.by,
    )
    return this.#setEvidence(step.do === 'sign' ? [...others, { ...about, time: 0 }] : others)
  }

  /** Undefined stands for a connection that is refused. */
  async answer(
    url: URL,
    method: string,
    outage: Outage | undefined,
  ): Promise<RegistryReply | undefined> {
    const host = url.hostname.replace(/^.*\.docker\.io$/, 'docker.io')
    const { pathname, searchParams: params } = url
    const isOfSignatures = /\/(referrers\/|manifests\/sha256-)/.test(pathname)
    if (
      outage?.of === 'registry' &&
      outage.host === host &&
      (isOfSignatures || !outage.onlySignatures)
    )
      return outage.how === 'hides all' && pathname === '/v2/'
        ? CHALLENGE
        : outage.how && FAULTS[outage.how]
    if (host === CA_HOST) return { status: 200, headers: {}, body: writeCrl([...this.#revoked]) }
    const name = /^\/v2\/(.+)\/\w+\/[^/]+$/.exec(pathname)?.[1] ?? ''
    const repository = `${host}/${name}`
    const isMissing = this.#cache === 'fetches on the first pull' && !this.#pulled.has(repository)
    const isEmpty = isMissing && isOfSignatures
    if (isMissing && !isOfSignatures) {
      // Meanwhile, a request for signatures finds none.
      await setImmediate()
      this.#pulled.add(repository)
    }
    const repositories = new Map(isEmpty ? [] : [[name, this.#open(repository)]])
    const settings = { gate: this.#gate, repositories, referrersApi: true, referrersPageSize: 100 }
    const reply = route(
      { method, pathname, params, headers: {}, body: Buffer.alloc(0) },
      settings,
      undefined,
    )
    const isRetyped =
      this.#cache === 'changes content types' && reply.headers['content-type'] === OCI_MANIFEST
    return isRetyped
      ? { ...reply, headers: { ...reply.headers, 'content-type': DOCKER_MANIFEST } }
      : reply
  }

  /** Every repository has every build. */
  #open(name: string): StoredRepository {
    let stored = this.#repositories.get(name)
    if (stored !== undefined) return stored
    stored = new StoredRepository()
    for (const { descriptor, bytes } of CONFIGS) stored.blobs.set(descriptor.digest, bytes)
    for (const { descriptor, ...manifest } of Object.values(BUILDS))
      stored.manifests.set(descriptor.digest, { ...manifest, digest: descriptor.digest })
    this.#repositories.set(name, stored)
    return stored
  }

  #setTag(repository: string, tag: string, build: Build | undefined): void {
    const { tags } = this.#open(repository)
    if (build === undefined) tags.delete(tag)
    else tags.set(tag, getDigest(build))
    this.known = { ...this.known, tags: { ...this.known.tags, [`${repository}:${tag}`]: build } }
  }

  /** Writes again the tags of signatures and attestations that have gained or lost a layer. */
  async #setEvidence(given: readonly Evidence[]): Promise<void> {
    const before = this.known.evidence
    const evidence = given.map(
      (each): Evidence =>
        each.by === 'vendor' && this.#revoked.has(each.build) ? { ...each, isRevoked: true } : each,
    )
    this.known = { ...this.known, evidence }
    const getTag = ({ claim, build }: Evidence) =>
      (claim ? attestationTag : signatureTag)(getDigest(build), '')
    const changed = [...before, ...evidence].filter(
      (each) => before.includes(each) !== evidence.includes(each),
    )
    for (const one of changed) {
      const stored = this.#open(one.repository)
      if (one.by === 'vendor') {
        const { envelope, manifest } = getNotarySignature(one.build)
        const { digest } = manifest.descriptor
        stored.blobs.set(envelope.descriptor.digest, envelope.bytes)
        // What is gone comes first in `changed`, so a signature that is replaced stays.
        if (evidence.includes(one)) stored.putManifest(digest, OCI_MANIFEST, manifest.bytes)
        else stored.manifests.delete(digest)
        continue
      }
      const same = evidence.filter(
        (each) =>
          each.by !== 'vendor' &&
          each.repository === one.repository &&
          getTag(each) === getTag(one),
      )
      const layers = (await Promise.all(same.map((each) => this.#sign(each)))).map((layer) => {
        const { descriptor, bytes } = toBlob(layer.mediaType, layer.bytes)
        stored.blobs.set(descriptor.digest, bytes)
        return { ...descriptor, annotations: layer.annotations }
      })
      const manifest = {
        schemaVersion: 2,
        mediaType: OCI_MANIFEST,
        config: CONFIGS[0]!.descriptor,
        layers,
      }
      if (layers.length === 0) stored.tags.delete(getTag(one))
      else stored.putManifest(getTag(one), OCI_MANIFEST, Buffer.from(JSON.stringify(manifest)))
    }
  }

  #sign({ build, by, claim, hasFailed, time }: Evidence): Promise<PushedLayer> {
    if (by === 'vendor') throw new Error('the vendor signs under no tag')
    const image = { descriptor: BUILDS[build].descriptor, reference: 'example.com/image' }
    const at = this.#clock.start + Math.round(time * HOUR_MS)
    const key = JSON.stringify([build, by, claim && [claim, hasFailed, at]])
    const attested = claim && {
      predicateType: CLAIMS[claim].type,
      predicate: CLAIMS[claim].write(at, hasFailed === true),
    }
    const layer =
      signatures.get(key) ??
      (attested
        ? createAttestationLayer(image, KEYS[by].signer, attested)
        : tagLayer(image, KEYS[by].signer))
    signatures.set(key, layer)
    return layer
  }
}
