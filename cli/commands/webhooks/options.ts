import type { TokenSource } from './token.ts'

/** The command's options that determine the generated content. */
export interface SetupOptions extends TokenSource {
  config: string
  cluster: string
  flavour: Flavour
  baseName?: string
  caBundle?: string
  service?: string
  kubernetes?: string
  forceIgnore?: true
  safeSelectors: boolean
  companion?: true
  /** `--image-policy`: also configure the review plugin. */
  imagePolicy?: true
  /** Where files of the API server will be on its machine. */
  serverFolder: string
}

/** How the configurations get to the API server. */
export type Flavour = 'url' | 'static' | 'kustomize' | 'image-policy'
