import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { createSecureContext } from 'node:tls'
import { badInput } from '#cli/common/errors.ts'
import { knownFileReason } from '#cli/files/file-reason.ts'
import type { ServerTls } from '#functions/runtimes/node.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'

/** How often the TLS files are polled, milliseconds. A change applies once two reads agree. */
const TLS_POLL_MS = 500

/** Paths. */
export interface TlsFiles {
  cert: string
  key: string
  clientCa: string | undefined
}

/** The validated contents of the TLS files. */
export interface CheckedTls {
  pem: ServerTls
  /** The certificate details that are logged. */
  certificate: { subject: string; names: string | undefined; serial: string; notAfter: string }
}

/** Throws `CONFIG_INVALID`, naming the option and what is wrong with its file. */
export async function readTls(files: TlsFiles): Promise<CheckedTls> {
  return checked(files, await readContents(files))
}

/**
 * Calls `use` whenever the files change and are valid, until the signal fires. It polls, because
 * file watchers miss swapped symlinks and network file systems.
 */
export async function followTls(
  files: TlsFiles,
  first: CheckedTls,
  { use, log, signal }: { use: (tls: CheckedTls) => void; log: LogPort; signal: AbortSignal },
): Promise<void> {
  let inUse = JSON.stringify(first.pem)
  let before = inUse
  let lastReported: string | undefined
  while (await setTimeout(TLS_POLL_MS, true, { signal }).catch(() => false)) {
    try {
      const pem = await readContents(files)
      const now = JSON.stringify(pem)
      // A partly written chain can look complete, so wait until the contents stop changing.
      const isSettled = now === before
      before = now
      if (!isSettled) continue
      if (now !== inUse) {
        const tls = checked(files, pem)
        use(tls)
        inUse = now
        log({ level: 'info', event: 'tls', outcome: 'swapped', certificate: tls.certificate })
      }
      lastReported = undefined
    } catch (thrown) {
      const { code: found, message } = toAdmissionError(thrown, 'reading the TLS files')
      // The code in the log line is a stable format, and the TLS files are the server's config.
      const code = found === 'COMMAND_FAILED' ? 'CONFIG_INVALID' : found
      if (message !== lastReported) {
        log({ level: 'error', event: 'tls', outcome: 'refused', error: { code, message } })
      }
      lastReported = message
    }
  }
}

async function readContents({ cert, key, clientCa }: TlsFiles): Promise<ServerTls> {
  const read = (flag: string, file: string) =>
    readFile(file, 'utf8').catch((thrown: unknown) => {
      throw badInput(`${flag} ${file}: ${knownFileReason(thrown) ?? 'cannot be read'}`)
    })
  return {
    cert: await read('--tls-cert', cert),
    key: await read('--tls-key', key),
    ...(clientCa !== undefined && { clientCa: await read('--client-ca', clientCa) }),
  }
}

function checked(files: TlsFiles, pem: ServerTls): CheckedTls {
  const where = `--tls-cert ${files.cert}`
  const leaf = firstCertificate(where, pem.cert)
  if (!leaf.checkPrivateKey(privateKey(`--tls-key ${files.key}`, pem.key))) {
    throw badInput(
      `--tls-key ${files.key}: does not match the first certificate in ${files.cert}; put the server certificate before its intermediates`,
    )
  }
  if (pem.clientCa !== undefined) firstCertificate(`--client-ca ${files.clientCa}`, pem.clientCa)
  const notBefore = new Date(leaf.validFrom).toISOString()
  const notAfter = new Date(leaf.validTo).toISOString()
  if (Date.now() > Date.parse(notAfter))
    throw badInput(`${where}: expired on ${notAfter}; renew it`)
  if (Date.now() < Date.parse(notBefore)) {
    throw badInput(`${where}: not valid before ${notBefore}; check the clock of this machine`)
  }
  const { subject = '', subjectAltName: names, serialNumber: serial } = leaf
  if (names === undefined) {
    throw badInput(
      `${where}: has no subjectAltName, and API servers ignore the common name; issue one for the host of the endpoint`,
    )
  }
  try {
    createSecureContext({ cert: pem.cert, key: pem.key })
  } catch (thrown) {
    throw badInput(`${where}: rejected by OpenSSL: ${(thrown as Error).message}`)
  }
  return { pem, certificate: { subject, names, serial, notAfter } }
}

/** Parses every certificate, because OpenSSL silently stops at a truncated one. */
function firstCertificate(where: string, text: string): X509Certificate {
  const blocks = text.split(/(?=-----BEGIN )/).filter((each) => /^-----BEGIN CERT/.test(each))
  const [first] = blocks.map((block, at) => {
    try {
      return new X509Certificate(block)
    } catch {
      throw badInput(`${where}: certificate ${at + 1} is truncated or corrupt`)
    }
  })
  if (first === undefined) throw badInput(`${where}: holds no PEM certificate (BEGIN CERTIFICATE)`)
  return first
}

function privateKey(where: string, text: string): KeyObject {
  if (/BEGIN ENCRYPTED|Proc-Type: 4,ENCRYPTED/.test(text)) {
    throw badInput(`${where}: has a passphrase; remove it with openssl pkey`)
  }
  try {
    return createPrivateKey(text)
  } catch {
    throw badInput(`${where}: contains no complete PEM private key`)
  }
}
