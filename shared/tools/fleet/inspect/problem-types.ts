import { CLUSTER_PROBLEMS } from './problem-types/cluster.ts'
import type { ProblemDescription } from './problem-types/description.ts'
import { FILE_PROBLEMS } from './problem-types/files.ts'
import { FUNCTION_PROBLEMS } from './problem-types/functions.ts'
import { LIST_PROBLEMS } from './problem-types/verified-list.ts'

export type { ProblemGroup, ProblemLevel } from './problem-types/description.ts'

// Every type of problem that `status` reports. `npm run generate:docs` writes the tables of
// docs/reference/problems.md from this one, so its texts are Markdown.

const TABLE = { ...CLUSTER_PROBLEMS, ...FUNCTION_PROBLEMS, ...FILE_PROBLEMS, ...LIST_PROBLEMS }

export type ProblemType = keyof typeof TABLE

export const PROBLEM_TYPES: Readonly<Record<ProblemType, ProblemDescription>> = TABLE
