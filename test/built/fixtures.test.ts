import { describeFixtures } from '#test/contract/fixtures.ts'
import { createRuntimes } from './runtimes.ts'

// Every fixture also runs on the sources.
describeFixtures(await createRuntimes(), 3)
