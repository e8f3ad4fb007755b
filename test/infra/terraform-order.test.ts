import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { listUnordered } from './order.ts'
import { ROOT } from './tools.ts'

const MODULE = `${ROOT}infra/terraform/aws`

/** By address: the block of each resource that changes a function, without its comments. */
const BLOCKS = new Map(
  readdirSync(MODULE)
    .filter((name) => name.endsWith('.tf'))
    .flatMap((name) => [
      ...readFileSync(`${MODULE}/${name}`, 'utf8')
        .replace(/#.*/g, '')
        .matchAll(/^resource "(aws_lambda_\w+)" "(\w+)" \{(.*?)^\}/gms),
    ])
    .map(([, type, name, block]) => [`${type}.${name}`, block!]),
)

/**
 * An order counts only if it leads through these, because it has to hold for all inputs. Every
 * function has an alias, and the URL's permissions exist only with the URL.
 */
const RELIABLE = ['aws_lambda_alias.live', 'aws_lambda_function_url.this']

const listNamed = (address: string): string[] =>
  BLOCKS.get(address)?.match(/aws_lambda_\w+\.\w+/g) ?? []

test.each([
  ['the functions that clusters call', /\.controller$/],
  ['the controller', /_url\.|_permission\.|_concurrency_|\.ping$/],
])('the Terraform module makes one change at a time to %s', (_, ofOthers) => {
  const changes = [...BLOCKS.keys()].filter((address) => !ofOthers.test(address))
  expect(changes.length).toBeGreaterThan(2)
  const races = changes.flatMap((first, at) =>
    changes
      .slice(at + 1)
      .flatMap((second) =>
        listUnordered([first, second], (address) =>
          [first, second, ...RELIABLE].includes(address) ? listNamed(address) : [],
        ),
      ),
  )
  expect(races).toEqual([])
})
