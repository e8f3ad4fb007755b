import path from 'node:path'
import { readTextIfThere } from '#cli/files/read.ts'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { listLogins } from '#shared/deployment/logins.ts'
import { findBlocksOf } from '#shared/pem.ts'

/** A CA file that lacks certificates which the kubeconfig trusts for the same server. */
export interface OutdatedCaFile {
  /** As the config names it. */
  caFile: string
  file: string
  /** Its text with those certificates added. */
  content: string
  /** Its text as it was read, or null if there is no file. */
  replaces: string | null
  /** `clusters add` made it, and it vouches for no other server. */
  isOwn: boolean
  /** The kubeconfig still has all of its CAs, as at the start of a rotation. */
  isExtended: boolean
}

export function getCaFileName(cluster: string): string {
  return `clusters/${cluster}-ca.pem`
}

/** Compares the CA files of a cluster and of its logins with the CAs of a context. */
export async function findOutdatedCaFiles(
  { config, configFile }: { config: Config; configFile: string },
  cluster: ClusterConfig,
  { server, ca = '' }: { server: string; ca?: string | undefined },
): Promise<OutdatedCaFile[]> {
  const locate = (caFile: string) => path.resolve(resolveFrom(path.dirname(configFile), caFile))
  // A CA that is meant for one host could vouch for any other.
  const isSameHost = (user: { server?: string }) =>
    URL.parse(user.server ?? '')?.host === new URL(server).host
  const ofOthers = [
    ...listCaUsers(cluster).filter((user) => !isSameHost(user)),
    ...config.clusters.filter(({ name }) => name !== cluster.name).flatMap(listCaUsers),
    ...config.clusters.flatMap(({ webhooks }) => webhooks ?? []),
    ...(config.registries.tls ?? []),
  ].flatMap(({ caFile }) => (caFile ? [locate(caFile)] : []))
  const users = listCaUsers(cluster).filter(isSameHost)
  const outdated: OutdatedCaFile[] = []
  for (const caFile of new Set(users.flatMap((user) => user.caFile ?? []))) {
    const file = locate(caFile)
    const replaces = (await readTextIfThere(file)) ?? null
    const saved = replaces ?? ''
    const lacking = listCertificates(ca).filter((each) => !hasAllCas(saved, each))
    if (lacking.length === 0) continue
    // Nothing is removed, since a colleague's kubeconfig may be older than the file.
    const content = `${[saved.trim(), ...lacking].join('\n').trim()}\n`
    const isOwn = caFile === getCaFileName(cluster.name) && !ofOthers.includes(file)
    outdated.push({
      caFile,
      file,
      content,
      replaces,
      isOwn,
      isExtended: saved === '' || hasAllCas(ca, saved),
    })
  }
  return outdated
}

/** Whether one PEM text has all certificates of the other, however their lines are broken. */
export function hasAllCas(one: string, other: string): boolean {
  const compact = (text: string) => text.replace(/\s/g, '')
  const wanted = listCertificates(other)
  return wanted.length > 0 && wanted.every((each) => compact(one).includes(compact(each)))
}

function listCertificates(pem: string): string[] {
  return findBlocksOf('CERTIFICATE', pem).map(({ text }) => text)
}

export function describeOutdated({ caFile }: OutdatedCaFile): string {
  return `${caFile} lacks a CA that the kubeconfig has, so the logins fail once the API server uses that CA`
}

/** The advice for a file that `clusters add` leaves alone. */
export function adviseAddingCa({ caFile }: OutdatedCaFile): string {
  return `add that CA to ${caFile}, and deploy (docs/guides/rotating.md#a-clusters-ca)`
}

function listCaUsers(cluster: ClusterConfig): Pick<ClusterConfig, 'server' | 'caFile'>[] {
  return [cluster, ...listLogins(cluster).map(({ login }) => login)]
}
