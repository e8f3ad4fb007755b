import { testIgnored } from './secret-files.ts'

const PACKAGE = '--package https://packages.example.com/countersign.tgz'

testIgnored([
  ['--local-key', '*.log'],
  [`--target aws ${PACKAGE}`, undefined],
  [`--target terraform ${PACKAGE}`, '*.log'],
  [`--target cloudflare ${PACKAGE}`, undefined],
  [`--target server --endpoint https://localhost:8443 ${PACKAGE}`, undefined],
])
