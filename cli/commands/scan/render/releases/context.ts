import type { ScanManifest } from '#shared/tools/scan/input.ts'
import type { Checkout } from './checkout.ts'
import type { ObjectIndex } from './objects.ts'
import type { GoTemplates } from './templates.ts'
import type { ReleaseVariables } from './variables.ts'

/** What it takes to tell what one release installs. */
export interface ReleaseContext {
  manifest: ScanManifest
  /** Its own, or else that of the scan. */
  namespace: string
  variables: ReleaseVariables
  objects: ObjectIndex
  checkout: Checkout
  templates: GoTemplates
  isComplete: boolean
  /** False if Flux is set not to add the digest of an OCIRepository to its chart's version. */
  tracksDigests: boolean
}
