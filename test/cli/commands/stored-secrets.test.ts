import { testDoctor, useStoredSecrets } from './stored-secrets-setup.ts'

useStoredSecrets()

testDoctor([
  ['is too short', btoa('s3cr3t'), undefined, 'fail', 'secret seal: it must be at least 32 bytes'],
])
