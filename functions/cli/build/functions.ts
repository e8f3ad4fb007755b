import path from 'node:path'
import { type BuildOptions, build, type Plugin } from 'esbuild'
import { type Deployment, formatDeployment } from '#functions/deployment/deployment.ts'
import { packageRoot } from '../common/package.ts'
import { demandOurs, type NewBundle, removeBundle, replaceBundles } from './folders.ts'
import { mergeStart } from './merge-start.ts'
import { type BundleSizes, sizesOf } from './sizes.ts'

/** What is built: a Lambda function for each phase and one for image reviews, and one Worker with all of it. */
export type BundleName = 'lambda/mutate' | 'lambda/validate' | 'lambda/image-review' | 'worker'

/** One bundle as it was written. */
export interface BundleReport extends BundleSizes {
  name: BundleName
  /** The module to start with. */
  entry: string
  /** Its policies come from signed policy bundles. */
  forAnyPolicy?: true
}

export interface BundleOptions {
  deployment: Deployment
  /** Folder to write into; `lambda/…` and `worker/` in it are replaced. */
  outDir: string
  /** All of them when absent. */
  names?: readonly BundleName[]
}

const BUNDLE_NAMES: readonly BundleName[] = [
  'lambda/mutate',
  'lambda/validate',
  'lambda/image-review',
  'worker',
]

const ENTRIES: Readonly<Record<BundleName, string>> = {
  'lambda/mutate': 'lambda/mutate.ts',
  'lambda/validate': 'lambda/validate.ts',
  'lambda/image-review': 'lambda/image-review.ts',
  worker: 'worker.ts',
}

const ROOT = packageRoot()

/** Why there is no Worker of a deployment: Workers trust public authorities only. Undefined when there is one. */
export function noWorkerBecause({ config }: Deployment): string | undefined {
  const index = config.clusters.findIndex(({ api }) => api?.ca !== undefined)
  return index < 0
    ? undefined
    : `no Worker is built: Workers trust public authorities only, and clusters[${index}].api.caFile is one of its own`
}

/**
 * Builds the bundles of a deployment: functions, engine, policies and config, nothing to fetch at run time. One that cannot work is left
 * out, and an older one in its place is gone. All are written or none is. Throws `CONFIG_INVALID` where something else is in the way.
 */
export async function bundleFunctions(options: BundleOptions): Promise<BundleReport[]> {
  const { deployment, outDir, names = BUNDLE_NAMES } = options
  const reviewsImages = deployment.config.clusters.some((each) => each.imageReview !== undefined)
  const unmade: BundleName[] = [
    ...(noWorkerBecause(deployment) === undefined ? [] : (['worker'] as const)),
    ...(reviewsImages ? [] : (['lambda/image-review'] as const)),
  ]
  const wanted = names.filter((name) => !unmade.includes(name))
  for (const name of wanted) await demandOurs(path.resolve(outDir, name))
  const made = await Promise.all(wanted.map((name) => bundle(name, options)))
  await replaceBundles(made)
  for (const name of unmade) await removeBundle(path.resolve(outDir, name))
  return made.map(({ report }) => report)
}

async function bundle(
  name: BundleName,
  { deployment, outDir }: BundleOptions,
): Promise<NewBundle & { report: BundleReport }> {
  const outdir = path.resolve(outDir, name)
  const { outputFiles, metafile } = await build({
    ...(name === 'worker' ? WORKER : LAMBDA),
    absWorkingDir: ROOT,
    entryPoints: [{ in: path.join('functions', 'entries', ENTRIES[name]), out: 'index' }],
    outdir,
    bundle: true,
    splitting: true,
    format: 'esm',
    minify: true,
    target: 'es2022',
    charset: 'utf8',
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    legalComments: 'external',
    metafile: true,
    write: false,
    logLevel: 'silent',
    plugins: [embed(deployment)],
  })
  // Every export of a Worker's module would be taken for a handler.
  const isMerged = name !== 'worker'
  const outputs = isMerged
    ? await mergeStart(outputFiles, metafile, { banner: BANNER, build })
    : outputFiles
  const files = outputs.map(({ path: file, contents }) => ({ name: path.basename(file), contents }))
  return {
    folder: outdir,
    files,
    report: {
      name,
      entry: path.join(outdir, 'index.mjs'),
      ...sizesOf(files, metafile, isMerged),
      ...(deployment.config.policyBundle !== undefined && { forAnyPolicy: true as const }),
    },
  }
}

type Target = Pick<BuildOptions, 'platform' | 'mainFields' | 'conditions' | 'banner' | 'external'>

/** Some CommonJS dependencies of the KMS client ask for built-in modules by `require`. */
const BANNER = "import{createRequire as __cr}from'node:module';const require=__cr(import.meta.url);"

const LAMBDA: Target = {
  platform: 'node',
  mainFields: ['module', 'main'],
  conditions: ['node', 'import'],
  banner: { js: BANNER },
}

const WORKER: Target = {
  platform: 'browser',
  mainFields: ['browser', 'module', 'main'],
  conditions: ['workerd', 'worker', 'browser'],
  external: ['node:*', 'cloudflare:*'],
}

/** Puts the deployment in. Nothing else of a bundle depends on it, so the code that is tested is the code of every deployment. */
function embed(deployment: Deployment): Plugin {
  return {
    name: 'countersign',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^countersign:deployment$/ }, () => ({
        path: 'deployment',
        namespace: 'countersign',
      }))
      onLoad({ filter: /^deployment$/, namespace: 'countersign' }, () => ({
        contents: `export const text = ${JSON.stringify(formatDeployment(deployment))}`,
        loader: 'js',
      }))
    },
  }
}
