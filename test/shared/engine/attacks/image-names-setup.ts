export const D = `@sha256:${'a'.repeat(64)}`
const reference = (kind: 'glob' | 'expression', text: string) => ({
  name: text,
  spec: `  matchImageReferences:\n    - ${kind}: >-\n        ${text}`,
})
export const glob = (text: string) => reference('glob', text)
export const expression = (text: string) => reference('expression', text)
