import { REPORT_APIS, type ReportApi, type toReportObject } from '#shared/events/policy-report.ts'
import type { FetchInit } from '#shared/ports.ts'

interface Stored {
  metadata: { name: string; resourceVersion?: string; labels?: object; [field: string]: unknown }
  [field: string]: unknown
}

export function status(code: number, message: string): Response {
  return Response.json({ kind: 'Status', message }, { status: code })
}

/** The part of an API server that reports and Events need, in memory. */
export class FakeReportApi {
  /** By path. */
  readonly objects = new Map<string, Stored>()
  /** `METHOD path` of every request. */
  readonly requests: string[] = []
  served: ReportApi[] = ['openreports']
  /** Answers a request in the server's place, unless it returns nothing. */
  intercept: (request: string) => Response | undefined = () => undefined
  #version = 0

  get writes(): string[] {
    return this.requests.filter((request) => !request.startsWith('GET'))
  }

  get reports() {
    return this.#list('reports') as unknown as ReturnType<typeof toReportObject>[]
  }

  get events(): Stored[] {
    return this.#list('/events')
  }

  put(path: string, object: Stored): Stored {
    const metadata = { ...object.metadata, resourceVersion: `${++this.#version}` }
    this.objects.set(path, { ...object, metadata })
    return { ...object, metadata }
  }

  readonly transport = async (address: string, init: FetchInit): Promise<Response> => {
    const { pathname: path, searchParams } = new URL(address, 'https://cluster.invalid')
    const { method = 'GET' } = init
    this.requests.push(`${method} ${path}`)
    const intercepted = this.intercept(`${method} ${path}`)
    if (intercepted !== undefined) return intercepted
    const body = typeof init.body === 'string' ? JSON.parse(init.body) : undefined
    const stored = this.objects.get(method === 'POST' ? `${path}/${body.metadata.name}` : path)
    if (method === 'GET') return this.#get(path, searchParams.get('labelSelector'))
    const { resourceVersion } = body.preconditions ?? body.metadata
    if (resourceVersion !== stored?.metadata.resourceVersion) return status(409, 'conflict')
    if (method === 'DELETE') return Response.json({ deleted: this.objects.delete(path) })
    return Response.json(this.put(method === 'POST' ? `${path}/${body.metadata.name}` : path, body))
  }

  #get(path: string, label: string | null): Response {
    const apis = this.served.map((api) => REPORT_APIS[api])
    if (path === '/apis') {
      const groups = apis.map(({ apiVersion }) => ({ versions: [{ groupVersion: apiVersion }] }))
      return Response.json({ groups })
    }
    for (const { apiVersion, resource } of apis) {
      if (path === `/apis/${apiVersion}`) return Response.json({ resources: [{ name: resource }] })
      if (path !== `/apis/${apiVersion}/${resource}`) continue
      const items = this.#list(`/${resource}`)
      return Response.json({
        items: items.filter(({ metadata }) => label === null || label in (metadata.labels ?? {})),
      })
    }
    const stored = this.objects.get(path)
    return stored === undefined ? status(404, 'not found') : Response.json(stored)
  }

  #list(resource: string): Stored[] {
    return [...this.objects].flatMap(([path, each]) =>
      path.includes(`${resource}/`) ? [each] : [],
    )
  }
}
