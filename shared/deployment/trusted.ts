import { toHex, utf8 } from '../bytes.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  type PolicyAttestor,
  policyKey,
} from '../policy/types.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig } from './config.ts'
import type { Deployment } from './deployment.ts'

/** A key, a token or an exception that a deployment accepts. Removing one is a revocation. */
export interface Trusted {
  /** Later releases compare this hash with their own, so what goes into it must not change. */
  id: string
  /** Such as "the key of attestor release in policy signed". It reveals no token. */
  name: string
}

type Entry = [name: string, content: unknown]

/** Lists the keys, tokens and exceptions that a deployment accepts and an operator may revoke. */
export function listTrusted(
  { config, policies }: Pick<Deployment, 'config' | 'policies'>,
  hash: HashPort,
): Trusted[] {
  const { key } = config.outcomes
  const bundleKey = config.policyBundle?.key
  const written = policies.filter(({ autogen }) => autogen === undefined)
  const entries: Entry[] = [
    ...config.clusters.flatMap(listCredentials),
    ...(key.kind === 'kms' ? [key.key] : key.secrets.map(({ id }) => id)).map(
      (each): Entry => ['a sealing key', ['seal', each]],
    ),
    ...(bundleKey === undefined ? [] : ['kms' in bundleKey ? bundleKey.kms : bundleKey.pem]).map(
      (each): Entry => ['the key of policy bundles', ['bundle', each]],
    ),
    ...written.flatMap((policy) => [
      ...policy.attestors.flatMap((attestor) =>
        listSigners(attestor).map(
          (signer): Entry => [
            `a key or signer of attestor ${attestor.name} in policy ${policyKey(policy)}`,
            ['signer', policyKey(policy), signer],
          ],
        ),
      ),
      ...policy.exceptions.flatMap((each) => listExemptions(policy, each, config.clusters)),
    ]),
  ]
  return entries.map(([name, content]) => ({ id: toId(content, hash), name }))
}

/** The `id` that a cluster's token has in the list. `token` is its SHA-256 hex, as in the config. */
export function getTokenId(cluster: string, token: string, hash: HashPort): string {
  return toId([cluster, token], hash)
}

function toId(content: unknown, hash: HashPort): string {
  // A checkout on Windows has other line ends in its PEM files.
  const text = JSON.stringify(content).replaceAll('\\r', '')
  return toHex(hash.sha256(utf8(text))).slice(0, 16)
}

/** The names of what `before` accepts, and `after` does not. */
export function findRevoked(before: readonly Trusted[], after: readonly Trusted[]): string[] {
  const kept = new Set(after.map(({ id }) => id))
  return [...new Set(before.filter(({ id }) => !kept.has(id)).map(({ name }) => name))]
}

function listCredentials({ name, tokens, bearer = [], mtls }: ClusterConfig): Entry[] {
  const certificates = [...(mtls?.fingerprints ?? []), ...(mtls?.subjects ?? [])]
  return [
    ...[...tokens, ...bearer].map((each): Entry => [`a token of cluster ${name}`, [name, each]]),
    ...certificates.map((each): Entry => [`a client certificate of cluster ${name}`, [name, each]]),
  ]
}

/**
 * Lists the keys or identities that an attestor trusts. The attestor's hash is unsuitable, because
 * it also changes with each newer trusted root.
 */
function listSigners(attestor: PolicyAttestor): readonly unknown[] {
  switch (attestor.kind) {
    case 'cosign-key':
      return [attestor.key]
    case 'cosign-keyless':
      return attestor.identities
    case 'cosign-certificate':
      return [[attestor.certificate, attestor.chain]]
    case 'notary':
      return (attestor.trustedIdentities ?? ['*']).map((identity) => [attestor.certs, identity])
    case 'unresolved':
      return [attestor.hash]
  }
}

/**
 * Lists one entry for each cluster and each exempt image or value, so that adding to an exception
 * does not count as a revocation.
 */
function listExemptions(
  policy: CompiledPolicy,
  { name, matchConditions, images, allowedValues, expiresAt }: CompiledException,
  clusters: readonly ClusterConfig[],
): Entry[] {
  const conditions = matchConditions.map(({ expression }) => expression.source)
  const exempted = [...(images ?? []), ...(allowedValues ?? [])]
  return clusters
    .filter(({ exceptions }) => exceptions?.includes(name) ?? true)
    .flatMap((cluster) =>
      (exempted.length === 0 ? [null] : exempted).map(
        (each): Entry => [
          `the exception ${name}`,
          ['exception', cluster.name, policyKey(policy), name, conditions, each, expiresAt],
        ],
      ),
    )
}
