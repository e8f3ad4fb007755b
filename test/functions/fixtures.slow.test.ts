import { describeFixtures } from '#test/contract/fixtures.ts'
import { SOURCES } from '#test/fakes/runtime.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'

useHeldTimers()

describeFixtures({ 'the sources': SOURCES })
