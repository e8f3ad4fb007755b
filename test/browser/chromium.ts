import { existsSync } from 'node:fs'
import path from 'node:path'
import { type Browser, chromium } from 'playwright-core'

/** Starts the Chromium that `.ci/browser` installs. */
export function launchChromium(): Promise<Browser> {
  // Keeps the browser's own services from looking up any host.
  const args = [
    '--disable-gpu',
    '--disable-quic',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ]
  return chromium.launch({ executablePath: chromiumPath(), args })
}

function chromiumPath(): string {
  const { CHROMIUM = 'chromium', PATH = '' } = process.env
  const found = PATH.split(path.delimiter)
    .map((each) => path.resolve(each, CHROMIUM))
    .find(existsSync)
  if (found === undefined)
    throw new Error(`${CHROMIUM} not found: install it, or set CHROMIUM to its path`)
  return found
}
