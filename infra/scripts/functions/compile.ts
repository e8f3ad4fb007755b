import path from 'node:path'
import { type BuildOptions, build, type Metafile, type Plugin } from 'esbuild'
import type { BundleName, BundleSizes } from '../../../cli/common/build/compiled.ts'
import { PLACEHOLDER } from '../../../cli/common/build/embed.ts'
import type { CodeFile } from './chunks.ts'
import { mergeChunks } from './merge-chunks.ts'
import { measureSizes } from './sizes.ts'

const ENTRIES: Readonly<Record<BundleName, string>> = {
  'lambda/mutate': 'lambda/mutate.ts',
  'lambda/validate': 'lambda/validate.ts',
  'lambda/image-review': 'lambda/image-review.ts',
  worker: 'worker.ts',
  'lambda/controller': 'lambda/controller.ts',
  'controller-worker': 'controller-worker.ts',
}

/** Nearly every first review needs these lazy modules, so they join a Lambda's start chunk. */
const COMMON = [
  'functions/adapters/http/fetch.ts',
  'functions/events/emit.ts',
  'functions/middleware/trial.ts',
  'shared/engine/existing/controlled.ts',
  'shared/engine/kept-tags.ts',
]
const VERIFYING = [...COMMON, 'shared/signature/keys/kms-aws.ts']

const AHEAD: Readonly<Record<BundleName, readonly string[]>> = {
  'lambda/mutate': VERIFYING,
  'lambda/validate': COMMON,
  'lambda/image-review': VERIFYING,
  worker: [],
  'lambda/controller': [],
  'controller-worker': [],
}

type Target = Pick<BuildOptions, 'platform' | 'mainFields' | 'conditions' | 'banner' | 'external'>

/** Some CommonJS dependencies of the KMS client ask for built-in modules by `require`. */
const BANNER = 'const require=process.getBuiltinModule;'

const LAMBDA: Target = {
  platform: 'node',
  mainFields: ['module', 'main'],
  // Without `module`, the SDK's clients of STS and SSO are CommonJS, and the chunk that is made of
  // such a module lacks the named exports that the credential providers ask for.
  conditions: ['module', 'node', 'import'],
  banner: { js: BANNER },
  // `debug` takes this if it is there, which it is only for a test tool.
  external: ['supports-color'],
}

const WORKER: Target = {
  platform: 'browser',
  mainFields: ['browser', 'module', 'main'],
  conditions: ['workerd', 'worker', 'browser'],
  external: ['node:*', 'cloudflare:*'],
}

/** Provides the module that holds the deployment, with a placeholder for its text. */
const PLACEHOLDER_PLUGIN: Plugin = {
  name: 'placeholder',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^countersign:deployment$/ }, () => ({
      path: 'deployment',
      namespace: 'countersign',
    }))
    onLoad({ filter: /^deployment$/, namespace: 'countersign' }, () => ({
      contents: `export const text = ${PLACEHOLDER}`,
      loader: 'js',
    }))
  },
}

/** Compiles one function of the checkout in `root`, without a deployment. `define` has its version and its build. */
export async function compileFunction(
  root: string,
  name: BundleName,
  define: Record<string, string>,
): Promise<{ files: CodeFile[]; sizes: BundleSizes; metafile: Metafile }> {
  const isLambda = name.startsWith('lambda/')
  const { outputFiles, metafile } = await build({
    ...(isLambda ? LAMBDA : WORKER),
    absWorkingDir: root,
    entryPoints: [{ in: path.join('functions', 'runtimes', ENTRIES[name]), out: 'index' }],
    // Nothing is written there.
    outdir: path.join(root, 'dist', name),
    bundle: true,
    splitting: true,
    format: 'esm',
    minify: true,
    target: 'es2022',
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    legalComments: 'external',
    logLevel: 'error',
    define,
    plugins: [PLACEHOLDER_PLUGIN],
    metafile: true,
    write: false,
  })
  const compiled = outputFiles.map((each) => ({
    name: path.basename(each.path),
    contents: each.text,
  }))
  // A Worker opens no files.
  const files = isLambda
    ? await mergeChunks(compiled, metafile.outputs, { banner: BANNER, ahead: AHEAD[name] })
    : compiled
  return { files, sizes: measureSizes(files, metafile.outputs, AHEAD[name]), metafile }
}
