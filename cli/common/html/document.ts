import { readFile } from 'node:fs/promises'
import path from 'node:path'
import { packageRoot, packageVersion } from '#cli/common/package.ts'
import { renderFrame } from '#shared/tools/reports/html/page.ts'
import type { Markup } from '#shared/tools/reports/html/template.ts'

interface PageParts {
  title: string
  body: Markup
  /** Style sheets in `cli/pages`, in addition to those of the trace. */
  styles?: readonly string[]
  script?: string
}

const TRACE_STYLES = ['trace/report.css', 'trace/timeline.css']

/** Renders a self-contained HTML page. */
export async function renderDocument({
  title,
  body,
  styles = [],
  script,
}: PageParts): Promise<string> {
  const contents = await Promise.all(
    [...TRACE_STYLES, ...styles].map((file) => readFile(browserFile(file), 'utf8')),
  )
  return renderFrame({ title, version: packageVersion(), style: contents.join('\n'), script }, body)
}

/** The path of a style sheet in `cli/pages`, which the package ships as it is. */
function browserFile(name: string): string {
  return path.join(packageRoot(), 'cli/pages', name)
}
