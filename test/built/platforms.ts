import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { BundleName } from '#cli/common/build/compiled.ts'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import type { Phase } from '#shared/admission/response.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { node24 } from '#test/contract/runtimes/node24.ts'
import { startWorker } from '#test/contract/runtimes/workerd.ts'
import type { Surroundings } from '#test/fakes/runtime.ts'
import { startRelay } from './relay.ts'

/** Where bundles are deployed. Whatever they ask of other hosts is answered by the `fetch` of their surroundings. */
export interface Platform {
  bundles: readonly BundleName[]
  /** Runs what a build wrote into this folder. */
  run(outDir: string, surroundings: Pick<Surroundings, 'env' | 'fetch'>): Promise<Running>
}

interface Running {
  /** Plain HTTP. */
  urls: Readonly<Record<Phase, string>>
  lines(): readonly string[]
  parts: readonly { close(): Promise<void> }[]
}

/** The names under which tests answer. For a Lambda function any other host has a certificate that is not its own. */
const HOSTS = [
  'ghcr.io',
  '*.googleapis.com',
  'docker.europe-west3.rep.pkg.dev',
  'public.ecr.aws',
  'registry-1.docker.io',
  'registry.k8s.io',
  '*.eu-central-1.amazonaws.com',
  '*.ecr-fips.eu-central-1.amazonaws.com',
  '*.s3-fips.eu-central-1.amazonaws.com',
  '*.dkr.ecr.eu-central-1.amazonaws.com',
  '*.example.com',
  'login.microsoftonline.com',
  '*.vault.azure.net',
  '*.managedhsm.azure.net',
  '*.westeurope.geo.azurecr.io',
]

/** The local KMS takes any credentials, and nobody may look for others. */
const AWS_ENV = {
  AWS_ACCESS_KEY_ID: 'test',
  AWS_SECRET_ACCESS_KEY: 'test',
  AWS_EC2_METADATA_DISABLED: 'true',
}

const lambda: Platform = {
  bundles: ['lambda/mutate', 'lambda/validate'],
  async run(outDir, surroundings) {
    const node = await node24()
    const tls = await createDevCertificates({ hosts: HOSTS })
    const caFile = path.join(outDir, 'outside.pem')
    await writeFile(caFile, tls.ca)
    const outside = await startRelay(surroundings.fetch, tls)
    const env = {
      ...AWS_ENV,
      ...surroundings.env,
      NODE_EXTRA_CA_CERTS: caFile,
      NODE_OPTIONS: `--import=${new URL('./reroute.mjs', import.meta.url)}`,
      OUTSIDE_PORT: String(outside.port),
    }
    const start = (phase: Phase) => {
      const entry = path.join(outDir, 'lambda', phase, 'index.mjs')
      return startLambda({ entry, frontDoor: 'http-api', node, env })
    }
    const [mutate, validate] = await Promise.all([start('mutate'), start('validate')])
    return {
      urls: { mutate: mutate.url, validate: validate.url },
      lines: () => [...mutate.lines, ...validate.lines],
      parts: [mutate, validate, outside],
    }
  },
}

const workerd: Platform = {
  bundles: ['worker'],
  async run(outDir, { env, fetch }) {
    const outside = await startRelay(fetch)
    const entry = path.join(outDir, 'worker', 'index.mjs')
    const worker = await startWorker(
      entry,
      { ...AWS_ENV, ...env },
      { outside: `127.0.0.1:${outside.port}` },
    )
    return {
      urls: { mutate: worker.url, validate: worker.url },
      lines: () => worker.lines,
      parts: [worker, outside],
    }
  },
}

export const PLATFORMS = { 'Lambda on Node 24': lambda, 'the Worker in workerd': workerd }
