import { describe } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { SECOND_HALF } from './parts/story/halves.ts'
import { catchUp } from './parts/story/steps/catching-up.ts'
import { tellStory } from './parts/story/tell.ts'

describe('in a cluster of its own', FULL_ONLY, () => {
  tellStory('the story from the verified list to leaving', [
    ['36 workloads from before Countersign run under Deny and the migrated rules', catchUp],
    ...SECOND_HALF,
  ])
})
