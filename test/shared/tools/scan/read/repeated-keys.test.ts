import { expect, test } from 'vitest'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { policy, scanned } from '../scanned.ts'

const RULES = [policy('only-b', "object.data == {'a': 'b'}")]
const HELM = '---\n# Source: web/templates/map.yaml\n'
const yaml = (data: string) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: ${data}\n`
const json = (data: string) =>
  `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":${data}}`
const [EQUAL, UNEQUAL] = [json('{"a":"b","a":"b"}'), json('{"a":"c","a":"b"}')]

test.each([
  ['an equal value is read', yaml('\n  a: b\n  a: "b"'), 0],
  ['an equal map is read', yaml('{a: b}\ndata: {a: b}'), 0],
  ['an equal value is judged', yaml('{a: c, a: c}'), 1],
  ['an equal value is read in a stream of JSON', `${EQUAL}\n${EQUAL}`, 0],
  ['an equal value is read in a List', `{"kind":"List","items":[${EQUAL}]}`, 0],
  ['another value is an error', yaml('{a: c, a: b}'), 2],
  ['another value is an error in a stream of JSON', `${UNEQUAL}\n${EQUAL}`, 2],
  ['other items are an error', `{"kind":"List","items":[${EQUAL}],"items":[]}`, 2],
  ["a good first value does not pass Helm's output", HELM + yaml('{a: b, a: c}'), 1],
  ['another type is an error even from Helm', HELM + yaml('{1: b, "1": c}'), 2],
])('a repeated key with %s', async (_, text, exitCode) => {
  expect(await scanned(text, RULES)).toMatchObject({ exitCode })
  expect(readObjects('a.yaml', text).errors.length > 0).toBe(exitCode === 2)
})

test.each([
  ['a value', yaml('{a: c, a: b}')],
  ['an equal value', yaml('{a: b, a: b}')],
  ['a whole map', yaml('{c: d}\ndata: {a: b}')],
  ['a value in a List', `kind: List\nitems:\n- ${UNEQUAL}`],
])("in Helm's output, a repeated key replaces %s, with a notice", async (_, text) => {
  const { exitCode, notices } = await scanned(HELM + text, RULES)
  expect(exitCode).toBe(0)
  expect(notices.filter(({ message }) => message.includes('occurs twice'))).toHaveLength(1)
})
