#!/usr/bin/env node
// Has a release write what its users will have stored, from its folder's data/project: `node write.mjs CHECKOUT`.
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createCall, readAnnotations } from '../harness/answers.mjs'
import { GOOD } from '../harness/images.mjs'
import { createPods, listInstalled, listRunning } from '../harness/objects.mjs'
import {
  listInstallSteps,
  startCluster,
  startFunctions,
  TOKEN,
  toBundleKeys,
} from '../harness/setup.mjs'
import {
  callFunctions,
  countersign,
  locateStored,
  RELEASES,
  read,
  refuse,
  refuseOtherVersion,
  run,
  words,
  work,
  writeFiles,
} from '../harness/workspace.mjs'
import { SEALED_PODS } from './seals.mjs'

const release = Object.keys(RELEASES).at(-1)
const config = `${release}/countersign.yaml`

function store(file, text) {
  mkdirSync(path.dirname(locateStored(release, 'in', file)), { recursive: true })
  writeFileSync(locateStored(release, 'in', file), text)
}

const format = (value) => `${JSON.stringify(value, null, 1)}\n`

async function storeCluster() {
  const cluster = await startCluster('empty', listRunning(Object.keys(GOOD)))
  await startFunctions(`--config ${config}`)
  for (const line of listInstallSteps(config, cluster)) await run(line)
  store(
    'mapped/synced.json',
    format({ apiVersion: 'v1', kind: 'List', items: listInstalled(cluster) }),
  )
  // The audit exits with 1 if the project lacks a signer of these workloads.
  const audit = await countersign(words(`audit --config ${config} ${cluster.flags} -o inventory`))
  store('inventory.ndjson', audit.out)
}

async function storeSeals() {
  await run(`build --config ${config} --out sealing`)
  const pods = createPods(SEALED_PODS)
  const calls = pods.map((pod) => createCall(`/v1/prod/${TOKEN}/ivpol/mutate`, pod))
  const { answers } = await callFunctions(path.join(work, 'sealing'), calls)
  const seals = answers.map(({ review }, index) => [
    pods[index].metadata.name,
    readAnnotations(review.response),
  ])
  store('seals.json', format(Object.fromEntries(seals)))
}

async function storeBundle() {
  writeFiles({ [`${release}/publishing.yaml`]: read(work, config) + toBundleKeys(25116) })
  await run(`bundle --config ${release}/publishing.yaml --key test.key --out bundle.json`)
  store('bundle.json', read(work, 'bundle.json'))
}

refuseOtherVersion()
if (existsSync(locateStored(release, 'in')))
  refuse(
    `${release} has stored its data, which never changes: add the next release to releases.json`,
  )
await storeCluster()
await storeSeals()
await storeBundle()
process.exit()
