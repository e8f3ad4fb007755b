import { parseArgs } from 'node:util'
import { findOtherCli } from '../peers/programs.ts'

export interface VendorOptions {
  cases: readonly string[]
  /** The numbers of vendors, ascending. The first is 0. */
  counts: readonly number[]
  /** The share of the rounds of a full run. */
  scale: number
  /** The command of another checkout. */
  otherCli: string | undefined
}

/** Throws what is wrong with the arguments. */
export function parseOptions(args: string[], cases: string[]): VendorOptions {
  const { values } = parseArgs({
    args,
    options: {
      vendors: { type: 'boolean' },
      case: { type: 'string', multiple: true, default: cases },
      count: { type: 'string', multiple: true, default: ['100', '1000'] },
      short: { type: 'boolean' },
      beside: { type: 'string' },
    },
  })
  const unknown = values.case.find((name) => !cases.includes(name))
  if (unknown !== undefined) throw new Error(`There is no case ${unknown}`)
  if (!values.count.every((count) => /^[1-9]\d*$/.test(count)))
    throw new Error('--count needs a whole number above 0')
  if (values.beside !== undefined && !values.case.includes('cold'))
    throw new Error('--beside needs the case cold')
  return {
    cases: values.case,
    counts: [0, ...new Set(values.count.map(Number))].sort((a, b) => a - b),
    scale: values.short ? 1 / 3 : 1,
    otherCli: values.beside === undefined ? undefined : findOtherCli(values.beside),
  }
}
