import { describeFixtures } from '#test/contract/fixtures.ts'
import { SOURCES } from '#test/fakes/runtime.ts'

describeFixtures({ 'the sources': SOURCES })
