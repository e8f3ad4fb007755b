import { expect, test } from 'vitest'
import { folderWith } from './folder.ts'
import { good, policyOf } from './samples.ts'

test.each([
  ['--operation connect', 'expected one of CREATE, UPDATE, DELETE'],
  [
    '--operation create --old a.yaml',
    'a CREATE has no --old object; leave out --old, or use --operation UPDATE',
  ],
  ['--kubernetes new', 'expected a version such as 1.31'],
  ['--group admins', '--group needs --user'],
  ['--dry-run', '--dry-run needs --fix'],
  ['--chart-host a.test', '--chart-host needs --render'],
  ['--render --chart-host a.test,oci://b.test/charts', 'such as b.test'],
  ['--render --chart-host *.a.test', 'without a path or a wildcard'],
  ['--render --chart-host a.test:99999', 'expected HOST or HOST:PORT'],
  ['--render --chart-host=', 'expected HOST or HOST:PORT'],
  ['--render --chart-host ann:secret@a.test', 'takes no user name or password'],
  ['- --old -', 'standard input can be read only once'],
  ['--old=', 'a path is empty'],
  ['--watch -', '--watch needs files'],
  ['--watch --fix', 'cannot be used with'],
  ['--no-project --cluster prod', 'cannot be used with'],
  ['--baseline gone.json', 'cannot read gone.json'],
  ['-o report.json', 'expected FORMAT or FORMAT=FILE'],
  ['-o json=', 'expected FORMAT or FORMAT=FILE'],
  ['-o json -o text', 'standard output is already used for the json report'],
  ['--fix --dry-run -o json', 'standard output is already used for the diff'],
])('"%s" is refused', async (line, says) => {
  const ran = await folderWith({ 'a.yaml': good() }).scan(line)
  expect(ran).toMatchObject({ code: 2, out: '', err: expect.stringContaining(says) })
})

test.each([
  ['-n shop', "request.namespace == 'shop'", 1, 0],
  ['--operation delete', "request.operation == 'DELETE'", 1, 0],
  ['--old a.yaml', 'oldObject != null', 1, 0],
  ['--user ann --group ops', "'ops' in request.userInfo.groups", 2, 0],
  ['--skip immutable', 'true', 0, 2],
  ['--skip-kind ConfigMap', 'false', 1, 2],
])('"%s" changes what comes of %s', async (line, expression, without, code) => {
  const { scan } = folderWith({ 'a.yaml': good(), 'rules/policy.yaml': policyOf(expression) })
  expect(await scan('a.yaml')).toMatchObject({ code: without })
  expect(await scan(`a.yaml ${line}`)).toMatchObject({ code })
})
