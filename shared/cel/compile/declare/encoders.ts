import { type FunctionDeclaration, fn, overload } from './declaration.ts'

export const ENCODER_FUNCTIONS: readonly FunctionDeclaration[] = [
  fn('base64.encode', overload('base64_encode_bytes', ['bytes'], 'string')),
  fn('base64.decode', overload('base64_decode_string', ['string'], 'bytes')),
]
