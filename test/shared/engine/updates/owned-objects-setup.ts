export const BY_CONTROLLERS =
  "request.userInfo.username.startsWith('system:serviceaccount:kube-system:')"
