import { ADMISSION_SAYS } from '#test/sentences/admission.ts'

export const COUNT = 'verifyImageSignatures(images.containers[0], [attestors.release])'

export const [ADMITTED, DENIED, UNKNOWN] = [
  'admitted',
  'it is false',
  ADMISSION_SAYS.couldNotVerify,
]
