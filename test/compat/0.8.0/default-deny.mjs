// Which signers count for a default-deny policy, and the URLs of its webhooks.
import { readWebhooks } from '../0.7.0/commands.mjs'
import { checkOutputs } from '../harness/checks.mjs'
import { findChanged } from '../harness/shape.mjs'
import {
  ACME_SIGNER,
  createPods,
  DEFAULT_DENY,
  readVerdicts,
  SIGNER,
  toTrial,
  writeObjects,
  writeProject,
} from './setup.mjs'

const PODS = {
  own: ['shop/web:signed'],
  acme: ['acme/app:signed'],
  stranger: ['stranger/app:signed'],
}

/** By name: the policies beside the team's own signer. */
const PROJECTS = {
  'known-signer': [DEFAULT_DENY, ACME_SIGNER],
  'signer-on-trial': [DEFAULT_DENY, toTrial(ACME_SIGNER)],
  'optional-signer': [DEFAULT_DENY, ACME_SIGNER.replace('> 0', '>= 0')],
  'both-on-trial': [toTrial(DEFAULT_DENY), toTrial(ACME_SIGNER)],
}

export async function checkDefaultDeny() {
  const pods = writeObjects('signers.json', createPods(PODS))
  const rows = Object.entries(PROJECTS).flatMap(([name, policies]) => {
    const config = writeProject(name, [SIGNER, ...policies])
    return [
      [`webhooks ${config} --cluster prod --token-placeholder`, readWebhooks],
      [`simulate ${config} -f ${pods} -o json`, readVerdicts],
    ]
  })
  await checkOutputs('default-deny', rows, findChanged)
}
