import { EventEmitter, once } from 'node:events'
import { renameSync, rmSync, symlinkSync, unlinkSync, watch } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderWith } from '#test/cli/commands/scan/folder.ts'
import { bad, good, policyOf } from '#test/cli/commands/scan/samples.ts'
import type { Files } from '#test/cli/commands/simulate/scratch.ts'

/** A running `--watch`, whose debounce timer fires only when the test says so. */
async function watching(files: Files, line: string) {
  const folder = folderWith(files)
  const [events, stop] = [new EventEmitter(), new AbortController()]
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  let printed = ''
  const print = (text: string) => {
    printed += text
    if (text.includes('watching')) events.emit('idle')
  }
  const ended = folder.scan(`--watch ${line}`, { out: print, err: print, signal: stop.signal })
  onTestFinished(async () => {
    vi.useRealTimers()
    stop.abort()
    expect(await ended).toMatchObject({ code: 2 })
  })
  await once(events, 'idle')

  /** What a change makes the command print: nothing, if it leads to no scan. */
  async function after(change: () => void): Promise<string> {
    printed = ''
    change()
    // Events arrive in order, so all earlier ones are in once the marker's is.
    const marker = watch('.', (_, name) => name === 'marker' && events.emit('marked'))
    folder.write('marker', '')
    await once(events, 'marked')
    marker.close()
    await setImmediate()
    if (vi.getTimerCount() === 0) return ''
    vi.runAllTimers()
    await once(events, 'idle')
    return printed
  }
  return { ...folder, after }
}

test.each(['app', 'app/a.yaml', '*/*.yaml'])('"%s" sees every save by rename', async (line) => {
  const { after, write } = await watching({ 'app/a.yaml': good() }, line)
  for (const name of ['first', 'second']) {
    write('app/a.tmp', bad(name))
    expect(await after(() => renameSync('app/a.tmp', 'app/a.yaml'))).toContain(name)
  }
})

test('new folders, policies and ignore files are seen', async () => {
  const { after, write } = await watching({ 'a.yaml': good() }, '')
  expect(await after(() => write('x/y/b.yaml', bad('first')))).toContain('first')
  expect(await after(() => write('x/y/c.yaml', bad('second')))).toContain('second')
  expect(await after(() => write('.countersignignore', 'x'))).toContain('(excluded)')
  expect(await after(() => write('rules/policy.yaml', policyOf('false')))).toContain('a.yaml')
})

test('a link to a folder is seen to come and to go', async () => {
  const { after } = await watching({ 'app/a.yaml': good(), 'other/b.yaml': bad('linked') }, 'app')
  expect(await after(() => symlinkSync('../other', 'app/more'))).toContain('linked')
  expect(await after(() => unlinkSync('app/more'))).toContain('Passed')
})

test('errors do not end it', async () => {
  const { after, write } = await watching({ 'x/app/a.yaml': good() }, 'x/app')
  expect(await after(() => rmSync('x', { recursive: true }))).toContain('cannot read x/app')
  expect(await after(() => write('x/app/a.yaml', bad('back')))).toContain('back')
  expect(await after(() => write('.countersignignore', Buffer.of(0x80)))).toContain('cannot read')
  expect(await after(() => rmSync('.countersignignore'))).toContain('back')
})

test('neither its own reports nor unrelated files start a scan', async () => {
  const { after, write, read } = await watching({ 'a.yaml': good() }, '-o json=report.json')
  await after(() => write('a.yaml', bad('edited')))
  expect(read('report.json')).toContain('edited')
  expect(await after(() => write('notes.txt', ''))).toBe('')
})

test('it follows a kustomization to a base outside the scanned folder', async () => {
  const { after, write } = await watching({ 'app/kustomization.yaml': 'bases: [../base]' }, 'app')
  expect(await after(() => write('base/kustomization.yaml', 'first: 1'))).toContain('"first"')
  expect(await after(() => write('base/kustomization.yaml', 'second: 1'))).toContain('"second"')
})
