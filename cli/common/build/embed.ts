import type { Deployment } from '#shared/deployment/deployment.ts'
import { formatDeployment } from '#shared/deployment/embedded.ts'
import { createPolicyIndex } from '#shared/policy/analysis/create-index.ts'
import { escapeCharacter } from '#shared/text.ts'
import type { CompiledFile } from './compiled.ts'

/**
 * The string literal that stands for the deployment in compiled code. The code is compiled without
 * the deployment, so every deployment runs the code that was tested.
 */
export const PLACEHOLDER = '"countersign-deployment-placeholder"'

/** The text of a deployment as the functions get it, with the index of its policies. */
export async function formatWithIndex(deployment: Deployment): Promise<string> {
  return formatDeployment(deployment, await createPolicyIndex(deployment.policies))
}

/** Puts the text of a deployment in the place of the placeholder, and tells by how much the files grew. */
export function embedDeployment(
  code: readonly CompiledFile[],
  text: string,
): { files: CompiledFile[]; addedBytes: number } {
  const holders = code.filter(({ contents }) => contents.includes(PLACEHOLDER))
  const around = holders.flatMap(({ contents }) => contents.toString().split(PLACEHOLDER))
  if (around.length !== 2) throw new TypeError('the code must have one place for the deployment')
  const literal = quote(text)
  const contents = Buffer.from(around.join(literal))
  return {
    files: code.map((file) => (holders.includes(file) ? { name: file.name, contents } : file)),
    addedBytes: literal.length - PLACEHOLDER.length,
  }
}

/**
 * JSON needs the fewest escapes in single quotes. The literal is ASCII, because one other character
 * would make V8 keep the whole file with two bytes for each.
 */
function quote(text: string): string {
  return `'${text.replace(/['\\]/g, '\\$&').replace(/[^ -~]/g, escapeCharacter)}'`
}
