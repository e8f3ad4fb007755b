// The last steps of a history whose project has a policy bundle, or `imageReview`.
import type { Random } from '#test/generator/random.ts'
import type { Files, Policy, Step } from '../history.ts'
import { listPolicies } from '../rules.ts'
import { drawRule } from './policies.ts'

/** The config allows other exceptions than before, and nobody publishes a bundle. */
function drawOtherConfig({ config, documents }: Files, random: Random): Step[] {
  const { exceptionsFrom, ...others } = config
  const exceptions = documents.filter(({ kind }) => kind === 'exception')
  // The config's `clusterWide` and `central` go with the exceptions that need them.
  const edit = random.chance(0.25)
    ? { remove: exceptions.map(({ name }) => name) }
    : { config: exceptionsFrom === 'lab' ? others : { ...others, exceptionsFrom: 'lab' as const } }
  return [{ do: 'edit', ...edit }, { do: 'deploy' }]
}

/** Reviews are asked to apply a ValidatingPolicy, which is the only reason why the files may not load. */
function drawReviewedRule(files: Files, random: Random): Step[] {
  const { vendors: _, ...config } = files.config
  const name = 'reviewed-rule'
  // No image with a digest passes the first.
  const rule = random.pick<Policy>([
    { kind: 'rule', name, every: { has: 'version' } },
    drawRule(name, random),
  ])
  const others = listPolicies(files).filter(({ isForReviews }) => !isForReviews)
  const reviews =
    Array.isArray(config.reviews) && random.chance(0.2) ? [...config.reviews, name] : 'all'
  return [
    {
      do: 'edit',
      put: [rule],
      remove: others.map((each) => each.name),
      config: { ...config, reviews },
    },
    ...(config.hasBundle ? [{ do: 'publish' as const }] : []),
    { do: 'deploy' },
  ]
}

export function drawEnding(files: Files, random: Random): Step[] {
  const { hasBundle, reviews } = files.config
  if (!hasBundle && !reviews) return []
  return [
    { do: 'recover' },
    ...(hasBundle ? drawOtherConfig(files, random) : []),
    ...(reviews ? drawReviewedRule(files, random) : []),
  ]
}
