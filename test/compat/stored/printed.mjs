// The policies that a release has printed do what they did, and `verify --add-to` still takes them for printed ones.

import { globSync } from 'node:fs'
import { findWrongVerdicts } from '../harness/answers.mjs'
import { expectCode } from '../harness/checks.mjs'
import { BAD, GOOD, REGISTRY } from '../harness/images.mjs'
import { createPods, writeObjects } from '../harness/objects.mjs'
import { copyStored } from '../harness/setup.mjs'
import { locateStored, read, runMany, words, work, writeFiles } from '../harness/workspace.mjs'

copyStored('0.9.0', 'in/second.pub', 'second.pub')
copyStored('0.10.0', 'in/keyless-root.json', 'keyless-root.json')

const KEYLESS = [
  '--trusted-root keyless-root.json',
  '--certificate-identity https://github.com/acme/shop/.github/workflows/release.yml@refs/heads/main',
  '--certificate-oidc-issuer https://token.actions.githubusercontent.com',
].join(' ')

const TRUST = 'trust: [{mirror: "https://tuf.example.com", trustedRoot: ../keyless-root.json}]\n'

export const PRINTED_POLICIES = {
  rows: [
    [
      '0.8.0',
      'in/printed',
      {
        admitted: {
          own: ['shop/web:signed'],
          vendor: ['acme/app:signed'],
          exempt: ['acme/tools:unsigned'],
        },
        denied: {
          unsigned: ['acme/app:unsigned'],
          'exempt-elsewhere': ['acme/tools:unsigned', 'default'],
          stranger: [BAD.stranger],
        },
      },
    ],
    [
      '0.9.0',
      'in/mapped/policies/printed',
      {
        addition: `${BAD['second-key']} --key second.pub --add-to FOLDER/acme.yaml`,
        admitted: {
          'first-key': [GOOD.vendor],
          'second-key': [BAD['second-key']],
          attested: [GOOD.attested],
          'both-platforms': [GOOD['both-platforms']],
        },
        denied: {
          unsigned: ['acme/app:unsigned'],
          'not-attested': [BAD['not-attested']],
          'one-platform': [BAD['one-platform']],
          blocked: [BAD.blocked],
        },
      },
    ],
    [
      '0.10.0',
      'in/printed',
      {
        keys: TRUST,
        addition: `keyless/app:2 ${KEYLESS} --images ${REGISTRY}/keyless/app:* --images ${REGISTRY}/keyless/tools:* --add-to FOLDER/keyless.yaml`,
        admitted: { 'next-release': ['keyless/app:2'] },
        // The same workflow has signed this, after another account took the vendor's name.
        denied: { 'next-owner': ['keyless/app:taken'] },
      },
    ],
  ],
  async open(release, stored, { keys = '', addition, admitted, denied }) {
    const folder = `${release}/printed`
    for (const file of globSync('*.yaml', { cwd: locateStored(release, stored) })) {
      const text = read(locateStored(release, stored, file))
      writeFiles({ [`${folder}/${file}`]: text.replace('[Audit]', '[Deny]') })
    }
    const config = read(work, release, 'countersign.yaml')
      .replace('policies: policies', 'policies: printed')
      .replace(/^exceptions:.*\n/m, '')
    writeFiles({ [`${folder}.yaml`]: keys + config })
    const pods = writeObjects('printed-pods.json', createPods({ ...admitted, ...denied }))
    const lines = [
      ...(addition ? [`verify ${REGISTRY}/${addition.replace('FOLDER', folder)}`] : []),
      `simulate -f ${pods} -o json`,
    ]
    const answers = await runMany(lines.map((line) => words(`${line} --config ${folder}.yaml`)))
    return [
      ...answers.slice(0, -1).map((each) => expectCode(each, 0)),
      ...findWrongVerdicts(answers.at(-1), Object.keys(admitted)),
    ]
  },
}
