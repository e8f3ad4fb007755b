import { parseArgs } from 'node:util'
import { CASES, type Case } from './cases.ts'

export interface PeerOptions {
  cases: readonly Case[]
  hasCel: boolean
  hasAudit: boolean
  hasScan: boolean
  hasLambda: boolean
  /** Another built checkout, whose Lambda functions are measured too. */
  beside: string | undefined
  /** A checkout of Kyverno's policy library. With it, only a Pod under its profile `restricted` is measured. */
  library: string | undefined
  /** Paths of Node binaries. */
  nodes: readonly string[]
  /** The share of the admissions and rounds of a full run. */
  scale: number
}

const NAMES = [...CASES.map(({ name }) => name), 'cel', 'audit', 'scan', 'lambda']

export const USAGE = `Usage: npm run bench -- --peers [--short] [--case NAME]… [--node PATH]… [--beside CHECKOUT]
       npm run bench -- --peers [--short] --cluster-policies DIR [--beside CHECKOUT]
  --short   a fifth of the admissions, and too few to warm a JIT: for a first look
  --case    ${NAMES.join(', ')}; warm is all six (default: all)
  --node    the Node that runs countersign serve (default: this one)
  --beside  another built checkout to measure in the case lambda, or with --cluster-policies
  --cluster-policies  a checkout of Kyverno's policy library: measures only a Pod under its profile restricted`

/** Throws what is wrong with the arguments. */
export function peerOptions(args: string[]): PeerOptions {
  const { values } = parseArgs({
    args,
    options: {
      peers: { type: 'boolean' },
      short: { type: 'boolean' },
      beside: { type: 'string' },
      'cluster-policies': { type: 'string' },
      case: { type: 'string', multiple: true, default: NAMES },
      node: { type: 'string', multiple: true, default: [process.execPath] },
    },
  })
  const unknown = values.case.find((name) => name !== 'warm' && !NAMES.includes(name))
  if (unknown !== undefined) throw new Error(`There is no case ${unknown}`)
  const hasLambda = values.case.includes('lambda')
  if (values.beside !== undefined && !hasLambda) throw new Error('--beside needs the case lambda')
  return {
    cases: CASES.filter(
      ({ name, kind }) => values.case.includes(name) || values.case.includes(kind),
    ),
    hasCel: values.case.includes('cel'),
    hasAudit: values.case.includes('audit'),
    hasScan: values.case.includes('scan'),
    hasLambda,
    beside: values.beside,
    library: values['cluster-policies'],
    nodes: values.node,
    scale: values.short ? 0.2 : 1,
  }
}
