import { expect, test } from 'vitest'
import { denyIf, is, oldPolicy, play, pod, type Row, withImages } from './setup.ts'

const CONTAINERS = 'request.object.spec.[containers, initContainers][]'
const ports = (...hostPorts: (number | undefined)[]) =>
  pod({
    containers: [
      {
        name: 'a',
        image: 'a',
        ports: hostPorts.map((hostPort) => ({ containerPort: 1, hostPort })),
      },
    ],
  })
const foreach = (entry: object, spec?: object) =>
  oldPolicy({ foreach: [{ list: 'request.object.spec.containers', ...entry }] }, {}, spec)
const directories = (...workingDirs: (string | undefined)[]) =>
  pod({ containers: workingDirs.map((workingDir) => ({ name: 'a', image: 'a', workingDir })) })
const IN_ROOT = denyIf(is('{{ element.workingDir }}', 'Equals', '/'))

test.each<Row>([
  [
    'a foreach over constants of which the first has no elements',
    oldPolicy(
      {
        foreach: [
          {
            list: 'teams',
            foreach: [
              {
                list: 'element.apps',
                ...denyIf(is('{{ request.namespace }}', 'Equals', '{{ element }}')),
              },
            ],
          },
        ],
      },
      { context: [{ name: 'teams', variable: { value: [{ apps: [] }, { apps: ['shop'] }] } }] },
    ),
    [pod({}, { namespace: 'lab' })],
    [pod()],
  ],
  [
    'a foreach with a pattern and preconditions',
    foreach({
      list: CONTAINERS,
      preconditions: { all: [is('{{ element.name }}', 'NotEquals', 'c0')] },
      pattern: { image: '*@*' },
    }),
    [withImages('a', 'b@1')],
    [withImages('a', 'b'), pod({ containers: [], initContainers: [{ name: 'i', image: 'a' }] })],
  ],
  [
    'a foreach within a foreach',
    foreach({
      foreach: [
        {
          list: 'element.ports',
          ...denyIf(
            is('{{ element1.hostPort || `0` }}', 'GreaterThan', 0),
            is('{{ element0.name }}', 'Equals', 'a'),
          ),
        },
      ],
    }),
    [pod(), ports(undefined)],
    [ports(undefined, 80)],
  ],
  [
    'a missing field in any element denies',
    foreach(IN_ROOT),
    [directories('/a')],
    [directories('/'), directories(undefined, '/a')],
  ],
  [
    'a missing field denies only in the last element before 1.18',
    foreach(IN_ROOT),
    [directories(undefined, '/a')],
    [directories(undefined, '/', '/a'), directories('/a', undefined)],
    '1.17',
  ],
  [
    'the first element that does not pass decides under failurePolicy: Ignore',
    foreach(IN_ROOT, { failurePolicy: 'Ignore' }),
    [directories('/a', undefined, '/')],
    [directories('/a', '/', undefined)],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})
