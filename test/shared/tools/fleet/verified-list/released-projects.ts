import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

/** A policy as release 0.8.0 has printed it, changed by `spec`. It denies. */
function read(file: string, spec: object = {}): object {
  const url = new URL(`../../../../compat/0.8.0/data/in/printed/${file}.yaml`, import.meta.url)
  const document = parse(readFileSync(url, 'utf8').replace('[Audit]', '[Deny]'))
  return { ...document, spec: { ...document.spec, ...spec } }
}

const OPEN = { failurePolicy: 'Ignore', matchConditions: [] }

/** The signer's policy has a webhook of its own, and fails every image that it has verified. */
export const FAILING_SIGNER = [
  read('default-deny'),
  read('acme', {
    ...OPEN,
    validations: [
      {
        expression:
          'images.containers.all(i, verifyImageSignatures(i, [attestors.publisher]) == 2)',
      },
    ],
  }),
]
