// The project of the last release, in the folder `mapped`, and other projects that are made from it.
import { readdirSync } from 'node:fs'
import path from 'node:path'
import { findWrongVerdicts, readVerdicts } from '../harness/answers.mjs'
import { readItems } from '../harness/objects.mjs'
import { CONTROLLER_KEYS, copyStored, TOKEN } from '../harness/setup.mjs'
import { createComparison, findChanged } from '../harness/shape.mjs'
import { read, work, writeFiles } from '../harness/workspace.mjs'

const RELEASE = '0.10.0'

copyStored(RELEASE, 'project', 'mapped')
copyStored(RELEASE, 'in/keyless-root.json', 'keyless-root.json')
copyStored('0.9.0', 'in/second.pub', 'second.pub')
writeFiles({ 'mapped/tokens/prod.token': TOKEN })

export const CONFIG = '--config mapped/countersign.yaml'
export const CONTACT = '#platform-team'

/** The line with which `init` of that release begins a config. */
const DEFAULTS = 'defaults: "0.10"'

/** The hashes of the settings, and the `basis` that covers them, hold only within one build. */
export const findMissing = createComparison({
  varying: /^(version|build|config|settings|secondsLeft|deployment|ms|bytes)$/,
  prose: /^(failures|hints|countersign\.dev\/summary)$/,
  drawn: /(?<=settings=|basis=)\w+/g,
})

/** What the release wrote: its webhooks, and the verified list with its binding. */
export const readSynced = () => readItems(RELEASE, 'mapped/synced.json')

export const SIGNER = read(work, 'mapped/policies/signed.yaml')
/** The policy, and its exception for `shop/vendor`. */
export const DEFAULT_DENY = read(work, 'mapped/policies/unknown-signers.yaml')

export const toTrial = (policy) => policy.replace('[Deny]', '[Audit]')

export const listFiles = (folder) =>
  readdirSync(path.join(work, folder), { recursive: true }).sort()

/** Writes a copy of the config, with `from` replaced, and returns the flag that names it. */
export function varyConfig(name, from, to) {
  writeFiles({ [`mapped/${name}.yaml`]: read(work, 'mapped/countersign.yaml').replace(from, to) })
  return `--config mapped/${name}.yaml`
}

export const WITH_CONTROLLER = varyConfig('controller', /$/, CONTROLLER_KEYS)

/** The release's own project has a policy that rules out the digest map. */
export const WITH_MAP = upgrade('0.8.0/countersign.yaml')

/** Writes a folder of policies, and a config that has these `keys` in place of the contact and the exceptions. Returns the config's flag. */
export function writeProject(name, documents, keys = '') {
  writeFiles({ [`mapped/${name}/all.yaml`]: documents.join('---\n') })
  return varyConfig(name, /^.*\npolicies: policies/s, `${DEFAULTS}\n${keys}\npolicies: ${name}`)
}

/** Writes a copy of an earlier release's config as the last release would have it, and returns its flag. */
export function upgrade(file, keys = '', edit = (text) => text) {
  const text = read(work, file).replaceAll(
    /^(defaults|staleWebhooks|trialUntilDeny|pin):.*\n/gm,
    '',
  )
  const copy = file.replace('.yaml', '-upgraded.yaml')
  writeFiles({ [copy]: `${DEFAULTS}\npin: pods\n${keys}\n${edit(text)}` })
  return `--config ${copy}`
}

/** Reads an answer of `simulate`, in which just these Pods have to get in. */
export const expectAdmitted = (names) => (answer) => ({
  verdicts: readVerdicts(answer),
  wrong: findWrongVerdicts(answer, names),
})

/** Also fails under `--record` if `expectAdmitted` has found a wrong verdict. */
export const findWrong = (before, now) => [...(now.kept?.wrong ?? []), ...findChanged(before, now)]
