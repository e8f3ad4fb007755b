import { check, pod, rendered, type Sample } from './samples.ts'

export const pods = (count: number, text = (index: number) => pod(`p${index}`)) =>
  Array.from({ length: count }, (_, index) => text(index)).join('---\n')

export const section = (text: string, title: string) =>
  text.split(`== ${title}\n\n`)[1]?.split(/^(?:== |Scanned )/m)[0]

export const causesOf = async (scan: Sample) =>
  section(await rendered('text', scan), 'Causes, worst first')

export const rated = (name: string, severity: string, expression: string) => ({
  ...check(name, expression, 'no'),
  metadata: { name, annotations: { 'policies.kyverno.io/severity': severity } },
})
