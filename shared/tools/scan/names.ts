import type { FieldSteps, ScannedObject } from './report.ts'

/** `spec.containers[0].image` or `metadata.labels[example.com/team]`. */
export function formatField(path: FieldSteps): string {
  let text = ''
  for (const step of path) {
    const isPlain = typeof step === 'string' && /^[\w-]+$/.test(step)
    text += isPlain ? `${text && '.'}${step}` : `[${step}]`
  }
  return text
}

/** `Deployment shop/web`. */
export function formatObject(object: Pick<ScannedObject, 'kind' | 'namespace' | 'name'>): string {
  return `${object.kind} ${object.namespace && `${object.namespace}/`}${object.name}`
}
