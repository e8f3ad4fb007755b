import { describe } from 'vitest'
import { testCurves } from './digest-setup.ts'

describe('ECDSA over a digest', () => {
  testCurves([
    ['P-256', 'sha512'],
    ['P-384', 'sha256'],
    ['P-384', 'sha384'],
    ['P-521', 'sha256'],
    ['P-521', 'sha512'],
    ['secp256k1', 'sha256'],
  ])
})
