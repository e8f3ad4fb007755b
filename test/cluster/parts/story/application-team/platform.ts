import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { succeeded } from '../../workspace.ts'
import { startWorkloads } from '../default-deny/steps.ts'
import {
  DEFAULT_DENY,
  nameVendorPolicy,
  printExceptions,
  SIGNING_VENDORS,
  setAction,
  trustKeyAgain,
} from '../default-deny/vendors.ts'
import { deployOrUpload } from '../deploying.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { OWN } from '../workloads.ts'
import { CONTACT, createAdmin, HOME, nameImage } from './team.ts'

// What the platform team does, so that an application team and a thief have something to meet.

/** Without its second policy, the project is the one that `init` writes without `--default-deny`. */
export async function denyOwnImages(story: Story): Promise<void> {
  const { project, builds, stage } = story
  await Promise.all([startWorkloads(story), createAdmin(story)])
  stage.workspace.write(`${HOME}/team.pub`, project.createKey('team'))
  await builds.push(nameImage(story, 'shop/storefront:1.4'), 'image-signing')
  for (const name of ['shop/legacy:2.1', 'shop/ended:1', 'shop-labs/unsigned:1'])
    await builds.push(nameImage(story, name))
  for (const name of ['shop-labs/ranker:1.0', 'shop/labs/ranker:1.0'])
    await builds.push(nameImage(story, name), 'team')
  await builds.push(nameImage(story, 'shop/blocked:1'), 'image-signing')

  project.remove(DEFAULT_DENY)
  for (const file of [POLICY, ...SIGNING_VENDORS.map(nameVendorPolicy)])
    setAction(story, file, 'Deny')
  for (const vendor of ['streams', 'monitoring'] as const) await trustKeyAgain(story, vendor)
  project.edit('countersign.yaml', (config) => {
    config.set('contact', CONTACT)
  })
  writeOtherRules(story)
  succeeded(await project.run('clusters add prod-eu --context test --yes'))
  const { pinned } = builds.find(nameImage(story, 'shop/blocked:1'))
  succeeded(
    await project.run(`audit --image ${pinned} --print-block --output-file policies/block.yaml`),
  )
  const covered = nameImage(story, `${OWN}/`)
  await deployOrUpload(story, {
    denies: true,
    covered,
    keys: ['image-signing', ...SIGNING_VENDORS, 'streams-new', 'monitoring-new'],
  })
}

/** Writes an exception that has ended, and a rule about something other than images. */
function writeOtherRules(story: Story): void {
  const apiVersion = 'policies.kyverno.io/v1'
  story.project.write('policies/ended.yaml', {
    apiVersion,
    kind: 'PolicyException',
    metadata: { name: 'ended', namespace: OWN },
    spec: {
      policyRefs: [{ name: 'signed-images', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'in-shop', expression: `request.namespace == '${OWN}'` }],
      images: [nameImage(story, 'shop/ended:1')],
      expiresAt: '2020-01-01T00:00:00Z',
    },
  })
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'] }
  story.project.write('policies/no-node-ports.yaml', {
    apiVersion,
    kind: 'ValidatingPolicy',
    metadata: { name: 'no-node-ports' },
    spec: {
      validationActions: ['Deny'],
      matchConstraints: { resourceRules: [{ ...rule, resources: ['services'] }] },
      validations: [{ expression: "object.spec.type != 'NodePort'", message: 'use an Ingress' }],
    },
  })
}

const ADD_LIST = 'clusters add prod-eu --with replacements --yes'

export async function turnListOn(story: Story): Promise<void> {
  succeeded(await story.project.run(ADD_LIST))
  await deployOrUpload(story, { hasList: true })
}

export async function denyByDefault(story: Story): Promise<void> {
  story.stage.workspace.write(DEFAULT_DENY, renderDefaultDeny())
  const exempt = await printExceptions(story)
  setAction(story, DEFAULT_DENY, 'Deny')
  succeeded(await story.project.run(ADD_LIST))
  await deployOrUpload(story, { covered: '', exempt, hasList: true })
}

export const deniesByDefault = ({ intent }: Story) => intent?.covered === ''
