import type { TokenSource } from './token.ts'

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
  /** `--image-policy`: also configure ImagePolicyWebhook. */
  imagePolicy?: true
  /** Where files of the API server will be on its machine. */
  serverFolder: string
}

/** The options as they are given. Without `flavour`, the config decides. */
export type SetupFlags = Omit<SetupOptions, 'flavour'> & { flavour?: Flavour }

export type Flavour = 'url' | 'static' | 'kustomize' | 'image-policy'
