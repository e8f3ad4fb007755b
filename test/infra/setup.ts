// Runs before each test file of this suite.
import { afterAll } from 'vitest'
import { removeCheckout } from './tools.ts'

afterAll(removeCheckout)
