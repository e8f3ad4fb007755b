import { readLink, toFragment } from '../link.ts'
import type { PlaygroundState } from '../state.ts'
import { byId } from './dom.ts'

export const pageUrl = () => location.href.replace(/#.*/, '')

/** The dialog that makes a link, and opens one that points to somebody else's copy of the page. */
export function connectSharing(
  read: () => PlaygroundState,
  open: (state: PlaygroundState) => void,
): void {
  const dialog = byId('sharing', HTMLDialogElement)
  const link = byId('link', HTMLInputElement)
  const copy = byId('copy', HTMLButtonElement)
  const status = byId('sharing-status', HTMLElement)

  byId('share', HTMLElement).addEventListener('click', async () => {
    const fragment = await toFragment(read())
    link.value = fragment ? pageUrl() + fragment : ''
    copy.disabled = !fragment
    status.textContent = fragment
      ? ''
      : 'The input is too much for a link. Send a page made with countersign playground -f instead.'
    dialog.showModal()
  })

  copy.addEventListener('click', async () => {
    try {
      await navigator.clipboard.writeText(link.value)
      status.textContent = 'Copied.'
    } catch {
      link.select()
      status.textContent = 'The browser denied access to the clipboard. Copy the selected text.'
    }
  })

  byId('opening', HTMLElement).addEventListener('submit', async (event) => {
    event.preventDefault()
    const found = await readLink(byId('received', HTMLInputElement).value)
    if ('problem' in found) status.textContent = found.problem
    else {
      dialog.close()
      open(found.state)
    }
  })
}
