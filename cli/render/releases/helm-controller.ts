import type { ScanFile } from '#shared/tools/scan/input.ts'

/** What the scanned files show of how Flux's helm-controller is set up. */
export interface HelmController {
  /** False if it is set not to add the digest of an OCIRepository to its chart's version. */
  tracksDigests: boolean
  /** True under the gate `UseHelm3Defaults`, and before version 1.5, which moved to Helm 4. */
  hasHelm3Defaults: boolean
}

export function readHelmController(files: readonly ScanFile[]): HelmController {
  // The files are searched as text, because a flag or an image may be set in a Deployment, a patch
  // or a chart's values.
  function has(word: string, value: RegExp): boolean {
    const line = new RegExp(`^[^#\\n]*${word}${value.source}`, 'm')
    return files.some(({ text }) => text.includes(word) && line.test(text))
  }
  const isOn = (gate: string) => has(gate, /=(true|True|TRUE|t|T|1)\b/)
  return {
    tracksDigests: !isOn('DisableChartDigestTracking'),
    hasHelm3Defaults: isOn('UseHelm3Defaults') || has('/helm-controller:', /v(0|1\.[0-4])\./),
  }
}
