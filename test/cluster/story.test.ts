import { IS_FULL } from '#test/runner/full.ts'
import { FIRST_HALF, SECOND_HALF } from './parts/story/halves.ts'
import { tellStory } from './parts/story/tell.ts'

// A full run tells the second half in clusters of its own, in the files story-outages*.test.ts. Any other run saves those clusters.
const REST = IS_FULL ? [] : SECOND_HALF.filter(([, , options]) => options?.only === undefined)

tellStory('the story of one cluster', [...FIRST_HALF, ...REST])
