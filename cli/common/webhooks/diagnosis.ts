/** `skip`: the check could not run, for the reason given in `found`. */
export type DiagnosisStatus = 'ok' | 'warn' | 'fail' | 'skip'

/** The result of one check, with a suggested fix. Never contains a token. */
export interface Diagnosis {
  check: string
  status: DiagnosisStatus
  found: string
  fix?: string
}

export function ok(check: string, found: string): Diagnosis {
  return { check, status: 'ok', found }
}

/** A problem that will break admission, and its fix. */
export function fail(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'fail', found, fix }
}

/** A possible problem, and its fix. */
export function warn(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'warn', found, fix }
}

/** A check that could not run, optionally with advice. */
export function skip(check: string, found: string, fix?: string): Diagnosis {
  return { check, status: 'skip', found, ...(fix !== undefined && { fix }) }
}
