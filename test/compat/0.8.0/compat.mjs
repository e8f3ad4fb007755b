#!/usr/bin/env node
// Checks what release 0.8.0 added: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { checkDeployments } from '../0.5.0/deployments.mjs'
import { checkFunctions } from '../0.7.0/functions.mjs'
import { checkList } from '../0.7.0/list.mjs'
import { ADMITTED_WITH_FALLBACKS, checkOutage } from '../0.7.0/outage.mjs'
import { writeInputs } from '../0.7.0/write.mjs'
import { check, finish, shorten } from '../harness/checks.mjs'
import { checkFlags } from '../harness/flags.mjs'
import { data, isRecording, read } from '../harness/workspace.mjs'
import { checkConfigs } from './configs.mjs'
import { checkDefaultDeny } from './default-deny.mjs'
import { checkLibrary } from './library.mjs'
import { checkPackage } from './package.mjs'
import { checkPrinted } from './printed.mjs'
import { checkReports } from './reports.mjs'
import { CONFIG, startFunctions } from './setup.mjs'

const earlierCommands = ['0.2.0', '0.3.0', '0.4.0', '0.5.0', '0.6.0', '0.7.0'].map((release) =>
  JSON.parse(read(data, '../..', release, 'data/out/commands.json')),
)

/** The checks of 0.7.0 run here on this release's project, and on the objects that it stored. */
async function checkCluster() {
  const listening = await startFunctions(CONFIG).catch((thrown) => thrown)
  if (listening instanceof Error) return check('serve starts', () => [shorten(listening.message)])
  if (isRecording) await writeInputs()
  const clusters = await checkList()
  await checkOutage(clusters, ADMITTED_WITH_FALLBACKS)
  await checkReports(clusters.upgraded.objects)
  await checkFunctions()
}

async function checkFiles() {
  await checkFlags(...earlierCommands)
  await checkConfigs()
  await checkDefaultDeny()
  await checkPrinted()
  await checkLibrary()
  await checkPackage()
  await checkDeployments()
}

await Promise.all([checkCluster(), checkFiles()])
finish()
