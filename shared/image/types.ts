/** A parsed image reference in its normal form (go-containerregistry's rules). */
export interface ImageReference {
  /** Exactly what was parsed. */
  text: string
  /** The registry. As in Kyverno, `docker.io` is spelled `index.docker.io`. */
  registry: string
  /** `library/nginx`, `kyverno/kyverno`. */
  repository: string
  /** The tag; `latest` without tag and digest, and undefined with a digest alone. */
  tag?: string
  /** `sha256:<64 hex>`. */
  digest?: string
}

/** An image reference and where an object has it. */
export interface ImagePlace {
  /** JSON pointer of the string, such as `/spec/containers/0/image`. */
  pointer: string
  /** Exactly as the object has it. */
  image: string
}

/** The image of a container. */
export interface ExtractedImage extends ImagePlace {
  /** The extractor it belongs to: `containers`, `initContainers`, `ephemeralContainers`. */
  extractor: string
  /** The name of its container, empty where it has none. */
  container: string
}
