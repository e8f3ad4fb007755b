import { describe } from 'vitest'
import { testAmbiguous, testReading } from './variable-files-setup.ts'

testReading([["init's sealing key", 'A=ab+/c9==\n', { A: 'ab+/c9==' }]])

describe('a line is refused by its number, and is not shown', () => {
  testAmbiguous([['A="s3c$(echo ret)"', 's3c$(echo ret)']])
})
