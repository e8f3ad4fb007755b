// The token-only domain is the host of the config's `endpoint`. An HTTP API has one domain for all
// functions, so one URL per function requires `frontDoor: function-url`.
module.exports = async ({ resolveVariable }) => {
  const config = await resolveVariable('param:config')
  const endpoint = await resolveVariable(`file(${config}):endpoint`)
  if (typeof endpoint === 'string') return { endpoint }
  const error = new Error(
    `${config}: endpoint has a URL for each function, and --param=frontDoor=http-api has one domain for all of them: give endpoint one URL, or deploy with --param=frontDoor=function-url`,
  )
  // osls prints the stack, and a trace of this file would not help the operator.
  error.stack = `${error.name}: ${error.message}`
  throw error
}
