/** Leaves room for a number within the 63 characters of a label. */
export const MAX_NAME_CHARS = 58

/** Rules may have any text for a name, and policies of several sources may share one. */
export class FileNames {
  /** `images` is the folder of the tests' layouts. */
  readonly #stems = new Set(['images'])

  /** Returns a name that no other document of this `kind` has, and its file's name without extension. */
  take(preferred: string, namespace?: string, kind?: 'exception') {
    const base = toSlug(preferred)
    const prefix = [kind, namespace && toSlug(namespace)]
      .flatMap((each) => (each ? `${each}_` : []))
      .join('')
    let name = base
    for (let number = 2; this.#stems.has(prefix + name); number++) name = `${base}-${number}`
    this.#stems.add(prefix + name)
    return { name, stem: prefix + name }
  }
}

function toSlug(name: string): string {
  const plain = name
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, MAX_NAME_CHARS)
  return plain.replaceAll(/^-|-$/g, '') || 'policy'
}
