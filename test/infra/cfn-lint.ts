import { existsSync, realpathSync } from 'node:fs'
import path from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expect } from 'vitest'
import { SEARCH_PATH } from '#test/cluster/parts/programs.ts'
import type { Json, Template } from './template.ts'
import { type Ended, run } from './tools.ts'

const PROGRAM = SEARCH_PATH.split(path.delimiter)
  .map((folder) => path.join(folder, 'cfn-lint'))
  .find(existsSync)

export const withoutCfnLint = PROGRAM === undefined

/** W3005 is about a needless `DependsOn`, which osls adds to its own resources. */
export function cfnLint(files: readonly string[]): Promise<Ended> {
  return run(PROGRAM!, [
    '--regions',
    'eu-west-1',
    '--ignore-checks',
    'W3005',
    '--template',
    ...files,
  ])
}

/** By resource type, the paths of the properties that CloudFormation cannot change in place. */
export type CreateOnly = Record<string, string[]>

const PRINT_CREATE_ONLY = `
import json, sys
from cfnlint.schema import PROVIDER_SCHEMA_MANAGER as schemas
read = lambda name: schemas.get_resource_schema('eu-west-1', name).schema
print(json.dumps({name: read(name).get('createOnlyProperties', []) for name in sys.argv[1:]}))
`

/** Reads them from CloudFormation's resource schemas, which come with cfn-lint. */
export async function readCreateOnly(templates: readonly Template[]): Promise<CreateOnly> {
  const types = templates.flatMap(({ Resources }) =>
    Object.values(Resources).map(({ Type }) => Type),
  )
  return readFromPython(PRINT_CREATE_ONLY, [...new Set(types)])
}

const PRINT_REGIONS_WITHOUT = `
import json, sys
from cfnlint.helpers import REGIONS
from cfnlint.schema import PROVIDER_SCHEMA_MANAGER as schemas
print(json.dumps(sorted(each for each in REGIONS if sys.argv[1] not in schemas.get_resource_types(each))))
`

/** The regions in which CloudFormation does not know this type of resource. */
export function listRegionsWithout(type: string): Promise<string[]> {
  return readFromPython(PRINT_REGIONS_WITHOUT, [type])
}

async function readFromPython(script: string, args: readonly string[]): Promise<Json> {
  const python = path.join(realpathSync(PROGRAM!), '../python')
  const { code, text } = await run(python, ['-W', 'ignore', '-c', script, ...args])
  expect(code, text).toBe(0)
  return JSON.parse(text)
}

/** The logical ids of the resources that an update from `before` to `after` deletes or replaces. */
export function findReplaced(before: Template, after: Template, createOnly: CreateOnly): string[] {
  const at = (properties: Json, pointer: string) =>
    pointer
      .split('/')
      .slice(2)
      .reduce((value, name) => value?.[name], properties)
  const isReplaced = (id: string): boolean => {
    const [old, now] = [before.Resources[id]!, after.Resources[id]]
    if (now?.Type !== old.Type) return true
    return createOnly[old.Type]!.some((pointer) => {
      const value = at(old.Properties, pointer)
      // A reference to a resource that is replaced is a change too.
      const named = JSON.stringify(value ?? null).match(/(?<="Ref":"|"Fn::GetAtt":\[")\w+(?=")/g)
      return !isDeepStrictEqual(value, at(now.Properties, pointer)) || named?.some(isReplaced)
    })
  }
  return Object.keys(before.Resources).filter(isReplaced)
}
