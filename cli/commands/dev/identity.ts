import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { newToken } from '#cli/common/token.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { writeWhole } from '#cli/files/write.ts'

/**
 * The certificates and token of `dev`, persisted so that webhook configurations survive restarts.
 */
export interface DevIdentity {
  certificates: DevCertificates
  token: string
}

interface Stored extends DevIdentity {
  hosts: readonly string[]
  /** Epoch milliseconds. */
  issuedAt: number
}

const FILE = 'dev.json'
/** Certificates are renewed long before they expire. Milliseconds. */
const RENEW_AFTER_MS = 180 * 86_400_000

/**
 * Loads the identity from this folder, and issues new certificates if they are missing, old or for
 * other hosts. The file is readable by its owner only. Throws `CONFIG_INVALID` if it cannot be
 * written.
 */
export async function devIdentity(folder: string, hosts: readonly string[]): Promise<DevIdentity> {
  const file = path.join(folder, FILE)
  const stored = await readStored(file)
  if (stored !== undefined && isGood(stored, hosts)) return stored
  const made: Stored = {
    certificates: await createDevCertificates({ hosts }),
    token: stored?.token ?? newToken(),
    hosts,
    issuedAt: Date.now(),
  }
  const files = [
    // Keep the folder out of git, wherever it is.
    { file: path.join(folder, '.gitignore'), content: '*\n' },
    { file, content: JSON.stringify(made), mode: 0o600 },
    { file: path.join(folder, 'ca.pem'), content: made.certificates.ca },
  ]
  await writeWhole(files, { folderMode: 0o700 })
  return made
}

/** The stored identity, or undefined if it is missing or unreadable. */
async function readStored(file: string): Promise<Stored | undefined> {
  try {
    // This file is ours; a damaged one fails the check that follows.
    const stored = JSON.parse(await readFile(file, 'utf8')) as Partial<Stored> | null
    const { certificates, token, hosts, issuedAt } = stored ?? {}
    return certificates && token && hosts && issuedAt
      ? { certificates, token, hosts, issuedAt }
      : undefined
  } catch {
    return undefined
  }
}

function isGood(stored: Stored, hosts: readonly string[]): boolean {
  return stored.hosts.join() === hosts.join() && Date.now() - stored.issuedAt < RENEW_AFTER_MS
}
