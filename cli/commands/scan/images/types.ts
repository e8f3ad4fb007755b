import type { ScanFile } from '#shared/scan/input.ts'
import type { ScanPorts } from '#shared/scan/ports.ts'
import type { ScanNotice } from '#shared/scan/report.ts'

/** The options of `scan` that concern image policies. */
export interface ScanImageOptions {
  images?: boolean | undefined
  registry?: string | undefined
  config?: string | undefined
  cluster?: string | undefined
  project: boolean
}

/** What a project and the registries add to a scan. */
export interface OpenedImages {
  images: ScanPorts['images']
  /** The project's policy folder. The scan hands its image policies to `images`. */
  policies: ScanFile[]
  kubernetes?: string
  /** The project's own files and folders, absolute: they are watched, but are not manifests. */
  paths: string[]
  notices: ScanNotice[]
  /** Aborts the calls in flight. */
  close(): void
}
