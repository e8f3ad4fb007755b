// Runs before each test file.
import './loopback.ts'
import * as fc from 'fast-check'
import { SEED, scale } from './random.ts'

fc.configureGlobal({ seed: SEED, numRuns: scale(100) })
