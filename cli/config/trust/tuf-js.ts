// Few commands need this large library, so they load it with `import()`. It is CommonJS, whose named
// exports survive bundling only where they are imported statically, as here.
export { Updater } from 'tuf-js'
export { DownloadHTTPError } from 'tuf-js/dist/error.js'
