import { describeFixtures } from '#test/contract/fixtures.ts'
import { BUILT } from './runtimes.ts'

describeFixtures(BUILT)
