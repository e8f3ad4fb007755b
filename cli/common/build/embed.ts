import { type Plugin, transform } from 'esbuild'
import { type Deployment, formatDeployment } from '#shared/deployment/deployment.ts'

/** What esbuild calls the module that holds the deployment. */
export const DEPLOYMENT_MODULE = 'countersign:deployment'

/** The string literal that stands for the deployment in compiled code. */
const PLACEHOLDER = '"countersign-deployment-placeholder"'

const SOURCE = `export const text = ${PLACEHOLDER}`

/**
 * An esbuild plugin that provides the deployment's module, with a placeholder for its text. The code
 * is compiled without the deployment, so every deployment runs the code that was tested.
 */
export const PLACEHOLDER_PLUGIN: Plugin = {
  // `compileCached` knows a plugin by its name.
  name: `countersign: ${SOURCE}`,
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^countersign:deployment$/ }, () => ({
      path: 'deployment',
      namespace: 'countersign',
    }))
    onLoad({ filter: /^deployment$/, namespace: 'countersign' }, () => ({
      contents: SOURCE,
      loader: 'js',
    }))
  },
}

interface CodeFile {
  name: string
  contents: string
}

/** Puts the deployment in the place of the placeholder, and tells by how much the files grew. */
export async function embedDeployment(
  code: readonly CodeFile[],
  deployment: Deployment,
): Promise<{ files: CodeFile[]; addedBytes: number }> {
  const count = code.flatMap(({ contents }) => contents.split(PLACEHOLDER).slice(1)).length
  if (count !== 1) throw new TypeError(`the code has ${count} places for the deployment`)
  // esbuild chooses the quotes that need the fewest escapes.
  const source = `x=${JSON.stringify(formatDeployment(deployment))}`
  const { code: statement } = await transform(source, { minify: true, target: 'es2022' })
  const literal = statement.slice('x='.length, statement.lastIndexOf(';'))
  return {
    files: code.map(({ name, contents }) => ({
      name,
      contents: contents.replace(PLACEHOLDER, () => literal),
    })),
    addedBytes: Buffer.byteLength(literal) - PLACEHOLDER.length,
  }
}
