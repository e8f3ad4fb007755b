// @module-tag full
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { MATCHING_ROWS } from '#test/cli/commands/migrate/matching-rows.ts'
import {
  IMAGES,
  PREDICATES,
  SCAN,
  SIGNATURE_ROWS,
} from '#test/cli/commands/migrate/signature-rows.ts'
import { clusterPolicy, keys, migrated, type Workload } from '#test/cli/commands/migrate/world.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { keyPair, pemOf } from '#test/shared/signature/setup.ts'
import { COSIGN_2, LACKS_SIGNERS, type Signers, startSigners } from './parts/evidence.ts'
import { applyKyverno, type KyvernoVerdict } from './parts/kyverno.ts'

const P384 = keyPair('P-384', 'long')
const long = (more: object, beside: object = {}) => ({
  attestors: [
    {
      entries: [
        { keys: { ...keys().keys, publicKeys: pemOf(P384.publicKey), ...more }, ...beside },
      ],
    },
  ],
})
const annotated = (env: string) => ({
  attestors: [{ entries: [{ ...keys('c'), annotations: { env } }] }],
})

/** The images of `npm test`, and what more it takes to tell these rows apart. */
const NAMES = [...IMAGES, 'annotated', 'long']
const but = (...names: string[]) => NAMES.filter((name) => !names.includes(name))

/** An entry of `verifyImages`, the images that it admits, and more of its rule. */
const ROWS: [string, object, string[], object?][] = [
  ...SIGNATURE_ROWS,
  ['the annotation that was signed', annotated('prod'), ['annotated']],
  ['another annotation', annotated('test'), []],
  // cosign signs with SHA-384 for this curve.
  ['SHA-256 of a P-384 key', long({}), []],
  ['the hash that keys names', long({ signatureAlgorithm: 'sha384' }), ['long']],
  ['no hash that is named beside keys', long({}, { signatureAlgorithm: 'sha384' }), []],
  [
    'nothing of a skipped image',
    { skipImageReferences: ['*/shop/none*'] },
    ['none', 'a', 'ab', 'abc'],
  ],
  ['nothing of other images', { imageReferences: ['*/shop/b*'] }, but('b', 'bc', 'bare')],
  [
    'nothing of an excluded Pod',
    {},
    ['none', 'a', 'ab', 'abc'],
    { exclude: { any: [{ resources: { names: ['no*'] } }] } },
  ],
]

describe.skipIf(LACKS_SIGNERS || isMissing('kyverno'))('migrated policies and Kyverno', () => {
  let workspace: Workspace
  let signers: Signers

  beforeAll(async () => {
    workspace = new Workspace()
    signers = await startSigners(workspace)
  })
  afterAll(() => workspace.close())

  describe('on images that cosign signed', () => {
    // The CLI does not take the annotation that `required` reads from one phase to the next.
    const policies = ROWS.map(([, verification, , rule]) =>
      clusterPolicy({ ...verification, required: false, useCache: false }, rule, {
        background: false,
      }),
    )
    let host: string
    let workloads: Workload[]
    let byKyverno: KyvernoVerdict[][]

    function commandsFor(name: string): string[] {
      const [whose, predicate] = PREDICATES[name] ?? []
      if (predicate !== undefined) {
        const file = workspace.write(`${name}.json`, predicate)
        return [`attest --key=${whose}.key --type=${SCAN} --predicate=${file}`]
      }
      if (name === 'annotated') return ['sign --key=c.key --annotations=env=prod']
      const names = { none: [], long: ['long'] }[name] ?? [...name]
      return names.map((each) => `sign --key=${each}.key`)
    }

    async function pushSigned(name: string): Promise<Workload> {
      const repository = `shop/${name}`
      const { digest } = await pushImage(
        { url: `http://${host}`, repository },
        { text: name, tag: '1' },
      )
      const reference = `${host}/${repository}@${digest}`
      for (const command of commandsFor(name)) await signers.write(COSIGN_2, command, reference)
      return { name, image: `${host}/${repository}:1` }
    }

    beforeAll(async () => {
      host = signers.hosts['docker-registry']
      await signers.importKey('long', P384)
      for (const whose of 'abc') await signers.importKey(whose, keyPair('P-256', whose))
      workloads = []
      for (const name of NAMES) workloads.push(await pushSigned(name))
      byKyverno = await applyKyverno(workspace, signers, policies, workloads)
    })

    test.each(ROWS.map(([name, , admitted], index) => [name, admitted, index] as const))(
      'both demand %s',
      async (_, admitted, index) => {
        const flags = ['--newest-attestation', '--kyverno-version=1.17']
        const { code, admits } = await migrated([policies[index]!], flags)
        const ours = await admits(workloads, ['--pin', '--plain-http', host])
        const theirs = byKyverno[index]!
        const verdicts = {
          code,
          kyverno: NAMES.filter((_, at) => theirs[at]?.isAdmitted),
          countersign: NAMES.filter((_, at) => ours[at]),
        }
        expect(verdicts, theirs.map(({ said }) => said).join('\n')).toEqual({
          code: 0,
          kyverno: admitted,
          countersign: admitted,
        })
      },
    )
  })

  test('both are about the same workloads', async () => {
    // A rule that only wants a digest denies exactly what it is about, and asks no registry.
    const digest = { attestors: [], mutateDigest: false, required: false }
    const policies = MATCHING_ROWS.map(({ references = ['*'], rule, metadata }) =>
      clusterPolicy(
        { ...digest, imageReferences: references },
        rule,
        { background: false },
        metadata,
      ),
    )
    const workloads = MATCHING_ROWS.flatMap(({ matched, unmatched }) => [...matched, ...unmatched])
    const byKyverno = await applyKyverno(workspace, signers, policies, workloads)
    for (const [index, { name, matched }] of MATCHING_ROWS.entries()) {
      const theirs = byKyverno[index]!.map(({ isAdmitted }) => isAdmitted)
      const { admits } = await migrated([policies[index]!])
      expect(await admits(workloads), name).toEqual(theirs)
      expect(
        workloads.filter((_, at) => !theirs[at]),
        name,
      ).toEqual(expect.arrayContaining(matched))
    }
  })
})
