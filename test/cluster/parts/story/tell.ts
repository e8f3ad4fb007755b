import { beforeAll, describe, test } from 'vitest'
import { FULL_ONLY, IS_FULL } from '#test/runner/full.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { type Cloud, startCloud } from '../aws/cloud.ts'
import type { Outside } from '../outside.ts'
import { isMissing } from '../programs.ts'
import { describeCluster, stage } from '../suite.ts'
import { LACKS_TERRAFORM } from '../terraform.ts'
import { type Checks, checkInvariants } from './invariants.ts'
import { type Pin, Story, type Variant } from './story.ts'

/** Its `Checks` count only outside a full run, which checks everything after every step. */
export interface StepOptions extends Checks {
  /** The step is only for the variant that starts with this way of pinning, or only for a full run. */
  only?: Pin | 'full'
}

export const FULL = { only: 'full' } as const

export type Step = [name: string, take: (story: Story) => Promise<void>, options?: StepOptions]

/** For a story with another project than the usual one. */
interface Telling {
  variants?: readonly Variant[]
  /** It runs after every step. */
  check?: typeof checkInvariants
}

export const VARIANTS: Variant[] = [
  { pin: 'pods', uploads: true },
  { pin: 'workloads', uploads: false },
]

const LACKS_PROGRAMS = LACKS_TERRAFORM || ['helm', 'helm3'].some(isMissing)

/** Defines a test for each step. Each variant takes the steps in order, in a cluster of its own. */
export function tellStory(
  title: string,
  steps: readonly Step[],
  { variants = VARIANTS, ...telling }: Telling = {},
): void {
  describe.skipIf(LACKS_PROGRAMS)(title, () => {
    describeVariants(variants)('with pin: $pin', (variant) => tellVariant(variant, steps, telling))
  })
}

function tellVariant(
  variant: Variant,
  steps: readonly Step[],
  { check = checkInvariants }: Telling,
): void {
  const { pin } = variant
  let cloud: Cloud
  let story: Story
  let unfinished: string | undefined

  /** The API server and the user's commands reach the Function URLs, and the commands reach moto. */
  async function openAccount({ workspace, registry }: Outside): Promise<string[]> {
    cloud = await startCloud(workspace, registry.host)
    Object.assign(workspace.env, cloud.network, { AWS_ENDPOINT_URL: cloud.tofu.moto })
    // Otherwise the API server would refuse a privileged Pod before any policy does.
    return ['--allow-privileged=true']
  }

  function takeSteps(): void {
    beforeAll(async () => {
      story = await Story.open(stage, cloud, variant)
    })

    for (const [name, take, { only = pin, ...checks } = {}] of steps) {
      if (only !== pin && only !== 'full') continue
      test(name, only === 'full' ? FULL_ONLY : {}, async () => {
        if (unfinished !== undefined) throw new Error(`the story has ended at "${unfinished}"`)
        unfinished = name
        await take(story)
        await check(story, IS_FULL ? {} : checks)
        unfinished = undefined
      })
    }
  }

  describeCluster('step by step', takeSteps, openAccount)
}
