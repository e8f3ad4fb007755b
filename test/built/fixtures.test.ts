import { describeFixtures } from '#test/contract/fixtures.ts'
import { createRuntimes } from './runtimes.ts'

describeFixtures(await createRuntimes())
