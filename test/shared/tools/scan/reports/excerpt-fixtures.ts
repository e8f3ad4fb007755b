import { pod } from './samples.ts'

export const object = (kind: string, rest: string) =>
  `apiVersion: v1\nkind: ${kind}\nmetadata: {name: a}\n${rest}\n`

export const container = (lines: string) => pod('a', lines.replaceAll(/^/gm, '      '))

export const each = (condition: string) => `object.spec.containers.all(c, ${condition})`

export const NO_LITERAL = each('c.env.all(e, !has(e.value))')
