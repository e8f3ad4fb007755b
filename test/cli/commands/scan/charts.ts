import { gzipSync } from 'node:zlib'
import { packTar } from 'modern-tar'

export function chartYaml(name: string, more = ''): string {
  return `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n${more}`
}

export function dependsOn(name: string, more = ''): string {
  return `dependencies: [{ name: ${name}, version: 1.0.0, ${more} }]\n`
}

/** A template whose ConfigMap obeys the sample policy if `frozen` is true. */
export const TEMPLATE = `{{- if not .Values.off }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-{{ .Chart.Name }}
  labels:
    {{- dict "a" "b" "c" "d" | toYaml | nindent 4 }}
immutable: {{ .Values.frozen }}
{{- end }}
`

/** The files of a chart that fails the sample policy with its own values. */
export function chartIn(folder: string, more = ''): Record<string, string> {
  return {
    [`${folder}/Chart.yaml`]: chartYaml(folder.split('/').at(-1) ?? '', more),
    [`${folder}/values.yaml`]: 'frozen: false\n',
    [`${folder}/templates/map.yaml`]: TEMPLATE,
  }
}

export async function packed(files: Record<string, string | Uint8Array>): Promise<Uint8Array> {
  const entries = Object.entries(files).map(([name, content]) => {
    const body = Buffer.from(content)
    return { header: { name, size: body.length }, body }
  })
  return gzipSync(await packTar(entries))
}
