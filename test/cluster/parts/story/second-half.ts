import { SECOND_HALF } from './halves.ts'
import { catchUp } from './steps/catching-up.ts'
import type { Pin } from './story.ts'
import { tellStory, VARIANTS } from './tell.ts'

/** Tells the second half in a cluster of its own. One variant takes a core for over half an hour, so each has its own file. */
export function tellSecondHalf(pin: Pin): void {
  tellStory(
    'the story from the verified list to leaving',
    [
      ['36 workloads from before Countersign run under Deny and the migrated rules', catchUp],
      ...SECOND_HALF,
    ],
    { variants: VARIANTS.filter((each) => each.pin === pin) },
  )
}
