import { execFileSync } from 'node:child_process'
import { findProgram } from '#test/cluster/parts/programs.ts'
import type { Writer } from './evidence.ts'

const program = findProgram('cosign')

/** Whether the first cosign among the programs is 3.1, as in the part `cosign-3.1` of a full run. */
export const IS_COSIGN_3_1 =
  program !== undefined &&
  /^GitVersion: +v3\.1\./m.test(execFileSync(program, ['version'], { encoding: 'utf8' }))

export const isCosign31 = (writer: Writer) => writer.program === 'cosign' && IS_COSIGN_3_1
