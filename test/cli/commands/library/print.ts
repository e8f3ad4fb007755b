import { scratch } from '../simulate/scratch.ts'

export const print = (line: string) => scratch({}).run(`library ${line}`)
