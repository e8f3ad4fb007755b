import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { planIgnoring } from '#cli/common/keep-from-git.ts'
import { newToken } from '#cli/common/logins/token.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { isThere } from '#cli/files/folders.ts'
import { SECRET_MODE, writeWhole } from '#cli/files/write.ts'

/** The certificates and token of `dev` are saved so that registered webhooks survive restarts. */
export interface DevIdentity {
  certificates: DevCertificates
  token: string
  caFile: string
}

interface Stored extends Omit<DevIdentity, 'caFile'> {
  hosts: readonly string[]
  /** Epoch milliseconds. */
  issuedAt: number
}

const FILE = 'dev.json'
/** Certificates are renewed long before they expire. */
const RENEW_AFTER_MS = 180 * 86_400_000

/**
 * Loads the identity from this folder, and issues new certificates if they are missing, old or for
 * other hosts. The file is readable by its owner only. Throws `CONFIG_INVALID` if it cannot be
 * written.
 */
export async function loadIdentity(folder: string, hosts: readonly string[]): Promise<DevIdentity> {
  const file = path.join(folder, FILE)
  const caFile = path.join(folder, 'ca.pem')
  const stored = await readStored(file)
  if (stored !== undefined && isCurrent(stored, hosts)) return { ...stored, caFile }
  const issued: Stored = {
    certificates: await createDevCertificates({ hosts }),
    token: stored?.token ?? newToken(),
    hosts,
    issuedAt: Date.now(),
  }
  const ignoreFile = path.join(folder, '.gitignore')
  // The keys stay out of Git wherever the folder is, and it may be one of the user's own.
  const ignoring = (await isThere(ignoreFile))
    ? await planIgnoring(file)
    : [{ file: ignoreFile, content: '*\n', folderMode: 0o700 }]
  await writeWhole([
    ...ignoring,
    { file, content: JSON.stringify(issued), mode: SECRET_MODE },
    { file: caFile, content: issued.certificates.ca },
  ])
  return { ...issued, caFile }
}

/** Returns the stored identity, or undefined if it is missing or unreadable. */
async function readStored(file: string): Promise<Stored | undefined> {
  try {
    // The fields are checked below, in case the file is damaged.
    const stored = JSON.parse(await readFile(file, 'utf8')) as Partial<Stored> | null
    const { certificates, token, hosts, issuedAt } = stored ?? {}
    return certificates && token && hosts && issuedAt
      ? { certificates, token, hosts, issuedAt }
      : undefined
  } catch {
    return undefined
  }
}

function isCurrent(stored: Stored, hosts: readonly string[]): boolean {
  return stored.hosts.join() === hosts.join() && Date.now() - stored.issuedAt < RENEW_AFTER_MS
}
