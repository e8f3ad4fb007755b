import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { getCluster } from '#cli/commands/test/requests.ts'
import { createTestClients, NO_FETCH } from '#cli/common/local/clients.ts'
import { readPolicyFolder } from '#cli/config/policy-files.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createEngine } from '#shared/engine/engine.ts'
import type { AppliedPolicy } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { ANY_REACH } from '#shared/policy/types.ts'
import type { MigrationNote } from '#shared/tools/migrate/notes.ts'
import { countersign } from '#test/cli/harness.ts'

/** An entry of `rules` in the output of `migrate`. */
export interface ReportedRule {
  policy: string
  namespace?: string
  name: string
  type: string
  /** `file:line` */
  source: string
  policies: string[]
}

interface Report {
  rules: ReportedRule[]
  notes: MigrationNote[]
}

/** What the engine answers when only the policies of one rule are asked. */
export interface Answer {
  allowed: boolean
  applied: readonly AppliedPolicy[]
}

/** What `migrate --validate` made of some files, loaded into the engine. */
export interface Translation {
  /** The `validate` rules, translated or not. */
  rules: ReportedRule[]
  /** The text of each written file. */
  texts: string[]
  /** The errors of `lint` in them. */
  errors: string[]
  /** Why a rule was left behind; undefined if no note says so. */
  findReason(rule: ReportedRule): string | undefined
  /** The messages of the notes within a rule. */
  listNotes(rule: ReportedRule): string[]
  judge(rule: ReportedRule, request: AdmissionRequest): Promise<Answer>
}

/** Migrates the files as policies of Kyverno 1.17. `existing` holds the cluster's namespaces. */
export async function translate(
  files: readonly string[],
  existing: readonly JsonObject[],
): Promise<Translation> {
  const out = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  try {
    const kyverno = ['--kyverno-version=1.17', '--exception-namespace=*']
    const flags = ['--validate', ...kyverno, '--namespace=default', '-o', 'json']
    const ran = await countersign(['migrate', ...files, '--out', out, ...flags])
    if (ran.code === 2) throw new Error(`migrate ended with 2: ${ran.err}${ran.out}`)
    const report: Report = JSON.parse(ran.out)
    const rules = report.rules.filter(({ type }) => type === 'validate')
    const folder = path.join(out, 'policies')
    const isEmpty = rules.every(({ policies }) => policies.length === 0)
    const written = isEmpty ? [] : (await readPolicyFolder(folder)).files
    return {
      rules,
      texts: written.map(({ text }) => text),
      errors: isEmpty ? [] : await lint(folder),
      findReason: (rule) => findReason(rule, report),
      listNotes: (rule) => listNotes(rule, report).map(({ message }) => message),
      judge: await createJudge(written, existing),
    }
  } finally {
    await rm(out, { recursive: true, force: true })
  }
}

async function lint(folder: string): Promise<string[]> {
  const { code, out, err } = await countersign(['lint', folder, '-o', 'json'])
  if (code === 2) return [`${err}${out}`]
  const findings: { severity: string; file: string; message: string }[] = JSON.parse(out).findings
  return Promise.all(
    findings
      .filter(({ severity }) => severity === 'error')
      .map(async ({ file, message }) => `${message}\n${await readFile(file, 'utf8')}`),
  )
}

function listNotes(rule: ReportedRule, { rules, notes }: Report): MigrationNote[] {
  const placeOf = ({ source }: ReportedRule) => {
    const colon = source.lastIndexOf(':')
    return { file: source.slice(0, colon), line: Number(source.slice(colon + 1)) }
  }
  const { file, line } = placeOf(rule)
  const later = rules.map(placeOf).filter((each) => each.file === file && each.line > line)
  const end = Math.min(...later.map((each) => each.line))
  return notes.filter((note) => note.file === file && note.line >= line && note.line < end)
}

/** A note inside the rule, or else one about its whole policy. */
function findReason(rule: ReportedRule, report: Report): string | undefined {
  const ofPolicy = report.notes.filter(
    ({ file, path }) => rule.source.startsWith(`${file}:`) && !path.includes('rules['),
  )
  return [...listNotes(rule, report), ...ofPolicy].find(({ level }) => level === 'omitted')?.message
}

async function createJudge(
  written: readonly { file: string; text: string }[],
  existing: readonly JsonObject[],
): Promise<Translation['judge']> {
  const { policies } = await loadPolicies(
    written.map(({ file, text }) => ({ name: file, text })),
    { exceptions: ANY_REACH },
  )
  const now = Date.now
  const offline = { fetch: NO_FETCH, env: {}, plainHttp: [], offline: true, now }
  const { live } = await createTestClients(offline)
  const cluster = getCluster(existing)
  const engine = createEngine({
    policies,
    live: async () => live,
    context: async () => ({ cluster: () => cluster }),
    now,
    outcomes: { onMissing: 'verify', lifetimeMs: SEAL_TTL_MS },
  })
  return async (rule, request) => {
    const { allowed, applied, status } = await engine.validate(request, {
      cluster: 'test',
      scope: rule.namespace === undefined ? 'vpol' : 'nvpol',
      policies: rule.policies.map((name) => name.slice(name.indexOf('/') + 1)),
      // Otherwise the engine would spare some updates that the written policy itself has to spare.
      forCommand: { evaluatesEveryUpdate: true },
      signal: new AbortController().signal,
    })
    if (applied === undefined) throw new Error(`${rule.name} was not judged: ${status?.message}`)
    return { allowed, applied: applied() }
  }
}
