// Checks of the files in a checkout that users' own files name or fill in.
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { check, compareRecorded } from './checks.mjs'
import { readYaml } from './formats.mjs'
import { findNarrower, parseSchema } from './schema.mjs'
import { findGone } from './shape.mjs'
import { checkout, read } from './workspace.mjs'

export function checkConfigKeys() {
  return check('every key of the config', () => {
    const schema = parseSchema(read(checkout, 'infra/countersign.schema.json'))
    return compareRecorded('schema', 'schema', schema, findNarrower)
  })
}

export function checkAction() {
  return check('inputs and outputs of the GitHub Action', () => {
    const [{ inputs, outputs, runs }] = readYaml(read(checkout, 'infra/github-action/action.yml'))
    const names = [
      ...Object.entries(inputs).map(
        ([name, input]) => `input ${name}, by default ${input.default || 'empty'}`,
      ),
      ...Object.keys(outputs).map((name) => `output ${name}`),
    ]
    return [
      ...compareRecorded('files', 'action', names, findGone),
      ...Object.entries(inputs).flatMap(([name, { required }]) => [
        required && `input ${name} is required`,
        !JSON.stringify(runs).includes(`inputs.${name}`) && `input ${name} is not used`,
      ]),
    ]
  })
}

/** The parameters of serverless.yml, with their defaults as they are written. */
export function readParameters() {
  const [, block = ''] =
    /\nparams:\n {2}default:\n([\s\S]*?)\n(?=\S)/.exec(read(checkout, 'serverless.yml')) ?? []
  return Object.fromEntries(
    [...block.matchAll(/^ {4}(\w+): (.*)$/gm)].map(([, name, value]) => [name, value]),
  )
}

/** The text of the files directly in a folder of the checkout whose names match. */
export function readSources(folder, pattern = /\.[cm]?[jt]s$/) {
  const files = readdirSync(path.join(checkout, folder)).filter((name) => pattern.test(name))
  return files.map((name) => read(checkout, folder, name)).join('\n')
}

/** For templates that cannot run without their tools: the names that no string in them ends with. */
export function findUnknownInSources(folder, names) {
  const code = readSources(folder)
  const tables = [...code.matchAll(/(?:require\(|from )'(\.[^']+\.json)'/g)]
  const sources = [code, ...tables.map(([, file]) => read(checkout, folder, file))].join('\n')
  return names
    .filter((name) => !new RegExp(`['"\`/]${name}['"\`]`).test(sources))
    .map((name) => `${name} is not known any more`)
}
