// These are the values that the baseline of the Pod Security Standards allows. The model of the API
// server, the built-in library and `migrate` all read them here.

/** Each name has the minor version of Kubernetes that first allows it. */
type AllowedSince = Readonly<Record<string, number>>

export const CONFINED_PROFILES = ['RuntimeDefault', 'Localhost']

export const DEFAULT_CAPABILITIES = [
  'AUDIT_WRITE',
  'CHOWN',
  'DAC_OVERRIDE',
  'FOWNER',
  'FSETID',
  'KILL',
  'MKNOD',
  'NET_BIND_SERVICE',
  'SETFCAP',
  'SETGID',
  'SETPCAP',
  'SETUID',
  'SYS_CHROOT',
]

export const SAFE_SYSCTLS: AllowedSince = {
  'kernel.shm_rmid_forced': 0,
  'net.ipv4.ip_local_port_range': 0,
  'net.ipv4.tcp_syncookies': 0,
  'net.ipv4.ping_group_range': 0,
  'net.ipv4.ip_unprivileged_port_start': 0,
  'net.ipv4.ip_local_reserved_ports': 27,
  'net.ipv4.tcp_keepalive_time': 29,
  'net.ipv4.tcp_fin_timeout': 29,
  'net.ipv4.tcp_keepalive_intvl': 29,
  'net.ipv4.tcp_keepalive_probes': 29,
  'net.ipv4.tcp_rmem': 32,
  'net.ipv4.tcp_wmem': 32,
  'net.ipv4.tcp_slow_start_after_idle': 37,
  'net.ipv4.tcp_notsent_lowat': 37,
}

export const SELINUX_TYPES: AllowedSince = {
  container_t: 0,
  container_init_t: 0,
  container_kvm_t: 0,
  container_engine_t: 31,
}

export function listAllowed(minor: number, table: AllowedSince): string[] {
  return Object.entries(table).flatMap(([name, since]) => (since <= minor ? [name] : []))
}
