import { readFileSync } from 'node:fs'
import type { Requirements } from '../../cli/common/build/requirements/types.ts'

/** The optional keys: the setting that creates each, and the middle of its alias. */
const OPTIONAL_KEYS = { signingKey: 'release', policyKey: 'policies' }

/**
 * Reads the region of a build, and stops if the functions need a key that the stack does not create.
 * Keys do not follow the build by themselves: removing a policy must never remove a key.
 */
export function readBuild(
  folder: string,
  stage: string,
  setting: (name: string) => string | undefined,
): { region: string | undefined } {
  const { region, functions } = readRequirements(folder)
  const aliases = Object.values(functions)
    .flatMap(({ permissions }) => permissions)
    .filter(({ resources }) => resources[0]?.includes(`:${region}:\${AWS::AccountId}:`))
    .flatMap(({ aliases = [] }) => aliases)
  for (const [name, kind] of Object.entries(OPTIONAL_KEYS)) {
    const alias = `alias/countersign-${kind}-${stage}`
    if (aliases.includes(alias) && setting(name) === undefined) {
      stop(`the functions use ${alias}: to create it, add "${name}": true to context in cdk.json`)
    }
  }
  return { region: region ?? undefined }
}

function readRequirements(folder: string): Requirements {
  const file = `${folder}/requirements.json`
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch (thrown) {
    return stop(`cannot read ${file} (${thrown}): run \`countersign build --out ${folder}\``)
  }
}

/** The CDK prints what the program writes, and a stack trace would not help the operator. */
function stop(message: string): never {
  console.error(message)
  process.exit(1)
}
