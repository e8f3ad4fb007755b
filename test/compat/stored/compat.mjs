#!/usr/bin/env node
// Checks that what each release has stored opens whole: `node compat.mjs CHECKOUT`. See docs/development/testing.md.
import { check, finish } from '../harness/checks.mjs'
import { RELEASES } from '../harness/workspace.mjs'
import { BUNDLES } from './bundles.mjs'
import { CLUSTERS, STATIC_WEBHOOKS } from './clusters.mjs'
import { CONFIGS, DEV_STATES, REQUIREMENTS, TOKENS, UNSAFE_POLICIES } from './configs.mjs'
import { EVENT_LINES, INVENTORIES, REPORTS } from './logs.mjs'
import { PRINTED_POLICIES } from './printed.mjs'
import { ANSWERS, BASELINES, CHART_CACHES, COMMENTS, LAYOUTS, LINKS } from './scans.mjs'
import { SEALS } from './seals.mjs'

/** By format: its `rows`, which each start with a release and a name, and `open`, which says what is wrong with one. */
const FORMATS = {
  'webhooks, verified list and digest map': CLUSTERS,
  'static webhooks': STATIC_WEBHOOKS,
  'countersign.yaml': CONFIGS,
  'unsafe policy': UNSAFE_POLICIES,
  'requirements.json': REQUIREMENTS,
  tokens: TOKENS,
  'state of dev': DEV_STATES,
  seals: SEALS,
  'policy bundle': BUNDLES,
  'printed policy': PRINTED_POLICIES,
  'event lines': EVENT_LINES,
  inventory: INVENTORIES,
  'reports in a cluster': REPORTS,
  'OCI layouts': LAYOUTS,
  'answers file': ANSWERS,
  'playground link': LINKS,
  baseline: BASELINES,
  'ignore comment': COMMENTS,
  'chart cache': CHART_CACHES,
}

async function checkFormats(formats) {
  for (const [format, { rows, open }] of formats)
    for (const row of rows) await check(`${format} of ${row[0]}: ${row[1]}`, () => open(...row))
}

await check('each release has stored something', () => {
  const opened = Object.values(FORMATS).flatMap(({ rows }) => rows.map(([release]) => release))
  return Object.keys(RELEASES).map((each) => !opened.includes(each) && `no row is of ${each}`)
})

// The clusters take about as long as all the rest.
const [clusters, ...others] = Object.entries(FORMATS)
await Promise.all([checkFormats([clusters]), checkFormats(others)])
finish()
