// Runs before the command. Once the command listens to SIGTERM, this loads a library that listens
// too, as the command may do at any time. With SIGNAL_AT_START, it then sends that signal.
process.on('newListener', function onListener(event) {
  if (event !== 'SIGTERM') return
  process.off('newListener', onListener)
  process.nextTick(() => {
    require('proper-lockfile')
    if (process.env.SIGNAL_AT_START) process.kill(process.pid, 'SIGTERM')
  })
})
