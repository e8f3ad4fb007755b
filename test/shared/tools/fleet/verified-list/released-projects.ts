import { readFileSync } from 'node:fs'
import { parse } from 'yaml'

/** A policy or an exception as release 0.8.0 has printed it, changed by `spec`. It denies. */
function read(file: string, spec: object = {}, name?: string): object {
  const url = new URL(`../../../../compat/0.8.0/data/in/printed/${file}.yaml`, import.meta.url)
  const document = parse(readFileSync(url, 'utf8').replace('[Audit]', '[Deny]'))
  const metadata = name === undefined ? document.metadata : { name }
  return { ...document, metadata, spec: { ...document.spec, ...spec } }
}

export const EXEMPT_IMAGE = '127.0.0.1:25110/acme/tools:unsigned'

const COMMON = [read('default-deny'), read('signed-images'), read('exceptions')]

const BLOCK_LIST = {
  matchImageReferences: [{ glob: '127.0.0.1:25110/shop/*' }],
  validationConfigurations: { required: false },
  validations: [{ expression: `images.containers.all(i, !i.endsWith('${'a'.repeat(64)}'))` }],
}

const OPEN = { failurePolicy: 'Ignore', matchConditions: [] }

/** Release 0.9.0 has given these two policies one webhook. */
export const TRIAL_BESIDE_OPEN = [
  read('signed-images', OPEN),
  read('acme', { ...OPEN, validationActions: ['Audit'] }),
]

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

export const RELEASED_PROJECTS = {
  'one signer': COMMON,
  "a vendor's repository": [...COMMON, read('acme')],
  'a signer with a timeout': [
    ...COMMON,
    read('acme', { webhookConfiguration: { timeoutSeconds: 20 } }),
  ],
  'a block list': [...COMMON, read('default-deny', BLOCK_LIST, 'blocked')],
}
