import type { ScanManifest } from '#shared/tools/scan/input.ts'
import type { Checkout } from './checkout.ts'
import type { HelmController } from './helm-controller.ts'
import type { ObjectIndex } from './objects.ts'
import type { GoTemplates } from './templates.ts'
import type { ReleaseVariables } from './variables.ts'

/** What it takes to tell what one release installs. */
export interface ReleaseContext extends HelmController {
  manifest: ScanManifest
  /** Its own, or else that of the scan. */
  namespace: string
  variables: ReleaseVariables
  objects: ObjectIndex
  checkout: Checkout
  templates: GoTemplates
  isComplete: boolean
}
