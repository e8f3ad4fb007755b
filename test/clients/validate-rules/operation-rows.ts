import type { Request } from './kyverno.ts'
import { toWorkload } from './objects.ts'
import { matching } from './policies.ts'
import { CEL_NO_LATEST, deny, NO_LATEST, pods, type Row, template, toTable } from './table.ts'

type State = [tag: string, size: string, app?: string]

const sized = (...[tag, size, app = 'web']: State) => template(tag, { labels: { app, size } })

const CHANGED: Request[] = ['Pod', 'Deployment', 'CronJob'].flatMap((kind) => {
  const named = (name: string) => `${kind.toLowerCase()}-${name}`
  const update = (name: string, before: State, after: State): Request => ({
    operation: 'UPDATE',
    oldObject: toWorkload(kind, named(name), sized(...before)),
    object: toWorkload(kind, named(name), sized(...after)),
  })
  return [
    { object: toWorkload(kind, named('new'), sized('latest', '1')) },
    { object: toWorkload(kind, named('new-good'), sized('1', '1')) },
    update('stays-good', ['1', '1'], ['2', '1']),
    update('stays-bad', ['latest', '1'], ['latest', '2']),
    update('was-bad', ['latest', '2'], ['1', '1']),
    update('turns-bad', ['1', '1'], ['latest', '1']),
    update('stays-large', ['latest', '2', 'db'], ['latest', '2']),
    update('unchanged', ['latest', '2'], ['latest', '2']),
    { operation: 'DELETE', object: toWorkload(kind, named('deleted'), sized('latest', '2')) },
    { operation: 'DELETE', object: toWorkload(kind, named('deleted-good'), sized('1', '1')) },
  ]
})

const WRITES = pods({ operations: ['CREATE', 'UPDATE'] })
const IS_LARGE = deny('request.object.metadata.labels.size', 'Equals', '2')
const EACH_TAG = {
  foreach: [
    { list: 'request.object.spec.containers', ...deny('element.image', 'Equals', '*:latest') },
  ],
}

const BY_OPERATION: Row[] = [
  ['a pattern, which spares existing violations', {}],
  [
    'a pattern that does not spare them',
    { validate: { ...NO_LATEST, allowExistingViolations: false } },
  ],
  ['a condition on writes', { match: WRITES, validate: IS_LARGE }],
  [
    'a condition on every operation',
    { validate: deny("request.object.metadata.labels.size || ''", 'NotEquals', '1') },
  ],
  ['foreach', { validate: EACH_TAG }],
  ['CEL', { match: WRITES, validate: CEL_NO_LATEST }],
  [
    'a precondition that the old object did not meet',
    { match: WRITES, preconditions: IS_LARGE.deny.conditions },
  ],
  [
    'a selector that the old object did not match',
    { match: pods({ selector: { matchLabels: { size: '2' } } }) },
  ],
  [
    'a subject, who need not have written the old object',
    { match: pods({}, { subjects: [{ kind: 'User', name: 'dev' }] }) },
  ],
  ['only creations', { match: pods({ operations: ['CREATE'] }) }],
  ['only updates', { match: pods({ operations: ['UPDATE'] }) }],
  ['excluded creations', { exclude: matching({ operations: ['CREATE'] }) }],
  [
    'a precondition on the operation',
    { preconditions: deny('request.operation', 'Equals', 'UPDATE').deny.conditions },
  ],
  [
    'a denial of deletions',
    {
      match: pods({ operations: ['DELETE'] }),
      validate: deny('request.oldObject.metadata.labels.size', 'Equals', '2'),
    },
  ],
  [
    'a denial without conditions',
    { match: pods({ selector: { matchLabels: { size: '2' } } }), validate: { deny: {} } },
  ],
  [
    'a field that must not change',
    {
      match: pods({ operations: ['UPDATE'] }),
      validate: deny(
        'request.object.metadata.labels.size',
        'NotEquals',
        '{{ request.oldObject.metadata.labels.size }}',
      ),
    },
  ],
]

export const OPERATIONS = toTable(BY_OPERATION, CHANGED)
