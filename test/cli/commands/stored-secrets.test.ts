import { sealingSecret } from '#test/functions/adapters/secrets/setup.ts'
import { testDoctor, useStoredSecrets } from './stored-secrets-setup.ts'

useStoredSecrets()

testDoctor([
  ['is good', sealingSecret('a'), undefined, 'ok', 'read SEAL with your AWS credentials'],
  ['is too short', btoa('s3cr3t'), undefined, 'fail', 'secret seal: it must be at least 32 bytes'],
])
