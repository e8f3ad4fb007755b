import * as z from 'zod'
import type { Description } from '#shared/deployment/description.ts'
import type { Snapshot } from '#shared/deployment/snapshot/create.ts'
import type { Trusted } from '#shared/deployment/trusted.ts'
import { isRecord } from '#shared/json.ts'
import { distinct } from '#shared/tools/grouped.ts'

/** What a version has said about itself. A Worker that `deploy` cannot call directly says nothing. */
export interface Described {
  trusted?: Trusted[]
  /** One for each function. */
  descriptions?: Description[]
  /** Absent if the functions describe different versions. */
  description?: Description
  /** Absent unless all functions have the same. Only the code that has made it knows its form. */
  snapshot?: Snapshot
}

const STRINGS = z.array(z.string())
const CLUSTER = z.object({
  name: z.string(),
  context: z.string().exactOptional(),
  mode: z.enum(['enforce', 'audit']).exactOptional(),
  policies: STRINGS.exactOptional(),
  exceptions: STRINGS.exactOptional(),
  tokens: STRINGS,
  bearer: STRINGS.exactOptional(),
  mtls: z
    .object({ fingerprints: STRINGS.exactOptional(), subjects: STRINGS.exactOptional() })
    .exactOptional(),
  cidrs: STRINGS.exactOptional(),
  notAfter: z.string().exactOptional(),
  imageReview: STRINGS.optional(),
  webhooks: z.string(),
  settings: z.string(),
})
const POLICY = z.object({
  id: z.string(),
  key: z.string(),
  effect: z.enum(['deny', 'mutate', 'audit']),
  hash: z.string(),
  isBlock: z.literal(true).optional(),
  labelWebhook: z.string().optional(),
  exemptions: z.array(
    z.object({ exception: z.string(), hash: z.string(), expiresAt: z.number().optional() }),
  ),
})
const DESCRIPTION = z.object({
  version: z.string(),
  build: z.string().optional(),
  clusters: z.array(CLUSTER),
  policies: z.array(POLICY),
  pinnedKeys: z.string().optional(),
  variables: z.record(z.string(), z.string()).optional(),
})
const ANSWERS = z
  .array(
    z.object({
      trusted: z.array(z.object({ id: z.string(), name: z.string() })),
      description: DESCRIPTION,
      snapshot: z.custom<Snapshot>(isRecord).optional().catch(undefined),
    }),
  )
  .min(1)

/** Merges what each function of a version answered to `{ countersign: 'trusted' }`. */
export function readAnswers(answers: unknown): Described {
  const parsed = ANSWERS.safeParse(answers).data
  if (parsed === undefined) return {}
  const trusted = distinct(parsed.flatMap((each) => each.trusted))
  const descriptions = parsed.map((each) => each.description)
  const [first] = descriptions
  const contents = distinct(descriptions.map((each) => ({ ...each, variables: undefined })))
  if (first === undefined || contents.length > 1) return { trusted, descriptions }
  // Each function has only the variables that it needs.
  const all = descriptions.map((each) => each.variables).filter((each) => each !== undefined)
  const names = all.length === descriptions.length ? Object.keys(all[0] ?? {}) : []
  const variables = names.map((name) => [name, all.map((each) => each[name]).join()])
  const [snapshot, ...others] = distinct(parsed.map((each) => each.snapshot))
  return {
    trusted,
    descriptions,
    ...(snapshot && others.length === 0 && { snapshot }),
    description: { ...first, variables: Object.fromEntries(variables) },
  }
}

/** Lists the clusters that any function of a version knows. Undefined if it does not report them. */
export function listClusterNames({ descriptions }: Described): string[] | undefined {
  const names = descriptions?.flatMap(({ clusters }) => clusters.map(({ name }) => name))
  return names && [...new Set(names)]
}
