// Checks of the Terraform module and the Helm chart, without their tools.
import { parse as parseHcl } from '@cdktn/hcl2json'
import { check, compareRecorded } from './checks.mjs'
import { readYaml } from './formats.mjs'
import { findNarrower, parseSchema } from './schema.mjs'
import { createComparison, findChanged, findGone } from './shape.mjs'
import { readSources } from './templates.mjs'
import { checkout, read } from './workspace.mjs'

const CHART = 'infra/server/chart'

const findMissing = createComparison()
const compare = (name, value, how = findMissing) => compareRecorded('files', name, value, how)

export async function checkTerraform() {
  const readModule = () => parseHcl('module.tf', readSources('infra/terraform/aws', /\.tf$/))
  await check('Terraform: variables', async () => {
    const variables = Object.entries((await readModule()).variable).map(([name, [variable]]) => [
      name,
      // An object's type has a line for each attribute.
      {
        type: variable.type.split(/\s*\n\s*/).map((line) => line.replaceAll(/ +/g, ' ')),
        default: variable.default,
        nullable: variable.nullable ?? true,
      },
    ])
    return compare('variables', Object.fromEntries(variables), findChangedVariables)
  })
  await check('Terraform: outputs', async () =>
    compare('outputs', Object.keys((await readModule()).output), findGone),
  )
  // At a new address, Terraform would destroy a key or a URL and make another one.
  await check('Terraform: addresses of resources', async () => {
    const { resource, moved = [] } = await readModule()
    const addresses = Object.entries(resource).flatMap(([type, byName]) =>
      Object.keys(byName).map((name) => `${type}.${name}`),
    )
    return compare(
      'resources',
      [...addresses, ...moved.map(({ from }) => from.slice(2, -1))],
      findGone,
    )
  })
}

/** New variables and attributes are fine if they are optional. */
function findChangedVariables(before, now) {
  const withoutNewOptional = (name) => ({
    ...now[name],
    type: now[name].type.filter(
      (line) => before[name].type.includes(line) || !line.includes('= optional('),
    ),
  })
  return Object.keys({ ...before, ...now }).flatMap((name) => {
    if (!(name in now)) return `${name} is not there any more`
    if (!(name in before)) return 'default' in now[name] ? [] : `${name} is new and required`
    return findChanged(before[name], withoutNewOptional(name), name)
  })
}

export async function checkChart() {
  const readValues = () => readYaml(read(checkout, CHART, 'values.yaml'))[0]
  await check('chart: values and their defaults', () => {
    const templates = readSources(`${CHART}/templates`, /\.(yaml|tpl)$/)
    return [
      ...compare('values', readValues()),
      ...Object.keys(readValues())
        .filter((name) => !new RegExp(`[."]${name}\\b`).test(templates))
        .map((name) => `no template reads ${name}`),
    ]
  })
  await check('chart: what its schema accepts', () => {
    const schema = parseSchema(read(checkout, CHART, 'values.schema.json'))
    return compare('schema of the values', withoutDefaulted(schema, readValues()), findNarrower)
  })
  // The chart renders that file. Kubernetes refuses to change the selector of a Deployment.
  await check('chart: names and selectors of its objects', () => {
    const objects = readYaml(read(checkout, 'infra/server/kubernetes.yaml')).map(
      ({ kind, metadata, spec }) =>
        `${kind} ${metadata.name} ${JSON.stringify(spec?.selector ?? {})}`,
    )
    return compare('objects', objects, findGone)
  })
}

/** Helm fills in the defaults before it validates, so a value that has one is not required of users. */
function withoutDefaulted({ required, properties, ...schema }, defaults) {
  const below = Object.entries(properties ?? {}).map(([name, each]) => [
    name,
    withoutDefaulted(each, defaults?.[name]),
  ])
  return {
    ...schema,
    required: required?.filter((name) => defaults?.[name] === undefined),
    properties: properties && Object.fromEntries(below),
  }
}
