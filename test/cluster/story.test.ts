import { IS_FULL } from '#test/runner/full.ts'
import { FIRST_HALF } from './parts/story/halves.ts'
import { release } from './parts/story/steps/releasing.ts'
import { tellStory } from './parts/story/tell.ts'

// Only a full run goes on after the first release. It tells the second half in clusters of its own, in the files story-outages*.test.ts.
const END = IS_FULL ? undefined : FIRST_HALF.findIndex(([, take]) => take === release) + 1

tellStory('the story of one cluster', FIRST_HALF.slice(0, END))
