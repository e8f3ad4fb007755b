import { toPod } from '../cluster.ts'
import { CONFIG, DEFAULT_DENY, SIGNER } from '../project.ts'
import { type Advice, exempt, when } from './follow.ts'
import {
  BOTH,
  exemptFromBoth,
  host,
  lint,
  SIGNED_POD,
  signed,
  urgent,
  VERIFIES,
  validate,
  withSpec,
} from './setup.ts'

const CONTAINERS = 'images.containers + images.initContainers + images.ephemeralContainers'
const DEBUGGED = toPod(signed.pinned)

export const OF_LOADING: Advice[] = [
  {
    name: 'a glob that matches no image',
    arrange: (project) => project.set(SIGNER, 'spec.matchImageReferences.0.glob', `${host}/shop`),
    provoke: lint,
    says: /a glob has to match the whole image, with its tag: write '(.*?)'/,
    follow: (project, glob) => project.set(SIGNER, 'spec.matchImageReferences.0.glob', glob),
    workload: SIGNED_POD,
  },
  {
    name: 'init containers that a signer leaves out',
    arrange: (project) => validate(project, `images.containers.all(i, ${VERIFIES} > 0)`),
    provoke: lint,
    says: /write (\(.*?\)) wherever images.containers is checked/,
    follow: (project, lists) => validate(project, `${lists}.all(i, ${VERIFIES} > 0)`),
    workload: [
      withSpec(toPod(signed.tagged), { initContainers: [{ name: 'i', image: signed.tagged }] }),
    ],
  },
  {
    name: 'image volumes that a signer leaves out',
    arrange: (project) => {
      project.edit(SIGNER, (policy) => policy.deleteIn(['spec', 'images']))
      validate(project, `(${CONTAINERS}).all(i, ${VERIFIES} > 0)`)
    },
    provoke: lint,
    says: /check (images\.\w+) wherever the containers are checked/,
    follow: (project, list) =>
      validate(project, `(${CONTAINERS} + ${list}).all(i, ${VERIFIES} > 0)`),
    workload: [
      withSpec(toPod(signed.tagged), {
        volumes: [{ name: 'data', image: { reference: signed.tagged } }],
      }),
    ],
  },
  {
    name: 'debug containers that a signer leaves out',
    arrange: (project) =>
      validate(
        project,
        `(images.containers + images.initContainers + images.volumes).all(i, ${VERIFIES} > 0)`,
      ),
    provoke: lint,
    says: /write (\(.*?\)) wherever images.containers is checked/,
    follow: (project, lists) =>
      validate(
        project,
        `(${lists} + images.initContainers + images.volumes).all(i, ${VERIFIES} > 0)`,
      ),
    workload: [
      withSpec(DEBUGGED, { ephemeralContainers: [{ name: 'debug', image: signed.tagged }] }),
      { operation: 'UPDATE', oldObject: DEBUGGED, subResource: 'ephemeralcontainers' },
    ],
  },
  ...[SIGNER, DEFAULT_DENY].map(
    (file): Advice => ({
      name: `a selector in place of the namespace of ${file}`,
      arrange: (project) => project.set(file, 'metadata.namespace', 'shop'),
      provoke: lint,
      says: /replace it with a (\S+) on (\S+) if it should apply only in that namespace/,
      follow(project, field, label) {
        project.edit(file, (policy) => policy.deleteIn(['metadata', 'namespace']))
        project.set(file, `spec.${field}`, { matchLabels: { [label]: 'shop' } })
      },
      workload: SIGNED_POD,
    }),
  ),
  {
    name: 'switching off a policy that can never match',
    arrange(project) {
      project.write('policies/off.yaml', project.read(SIGNER).replace('/shop/*', '/stranger/*'))
      project.set('policies/off.yaml', 'metadata.name', 'unused')
      project.set('policies/off.yaml', 'spec.matchConditions', when('false'))
    },
    provoke: lint,
    says: /to switch a policy off, write (\S+): false and (\S+): false in place of this/,
    follow(project, ...fields) {
      project.set('policies/off.yaml', 'spec.matchConditions', [])
      for (const field of fields) project.set('policies/off.yaml', `spec.${field}`, false)
    },
    workload: SIGNED_POD,
  },
  {
    name: 'an earlier end for an exception',
    arrange(project) {
      exemptFromBoth(project)
      project.set(CONFIG, 'exceptions', { namespaces: ['shop'], maxDays: 7 })
    },
    provoke: lint,
    says: /does not allow; set it to "?(\d[\w:-]+)/,
    follow: (project, date) => project.set('policies/advised.yaml', 'spec.expiresAt', date),
    workload: [toPod(urgent.tagged)],
    opens: ['urgent'],
  },
  {
    name: 'deleting an emptied exception',
    arrange: (project) => exempt(project, 'emptied', BOTH, { images: [] }),
    provoke: lint,
    says: /(policies\/\S+\.yaml).*delete the exception/,
    follow: (project, file) => project.remove(file),
    workload: SIGNED_POD,
  },
]
