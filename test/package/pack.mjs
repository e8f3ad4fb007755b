// The global setup of the suites that install the package. It is JavaScript, because vitest's own process cannot import TypeScript.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'

/** Runs `npm pack` once. Tests get the file from `copyPackedFile`. */
export function setup(project) {
  const folder = mkdtempSync(path.join(tmpdir(), 'countersign-packed-'))
  const args = ['pack', '--silent', '--ignore-scripts', project.config.root]
  const name = execFileSync('npm', args, { cwd: folder, encoding: 'utf8' }).trim()
  project.provide('packedFile', path.join(folder, name))
  return () => rmSync(folder, { recursive: true })
}
