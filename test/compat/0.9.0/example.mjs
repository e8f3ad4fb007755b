// The files that `init --example pipeline` writes, whose own tests have to pass.
import { checkOutputs } from '../harness/checks.mjs'
import { findMissing, listFiles, nothing } from './setup.mjs'

export async function checkExample() {
  const rows = [
    [
      'init pipeline --example pipeline',
      () => listFiles('pipeline').filter((file) => !file.startsWith('images/')),
    ],
    ['test pipeline/tests --config pipeline/countersign.yaml --pin --offline', nothing],
  ]
  await checkOutputs('example', rows, findMissing)
}
